using Microsoft.Extensions.Hosting;
using PresenceTracker.Handlers;

namespace PresenceTracker.Tests.Library.Handlers;

public sealed class FirstChangeTests
{
    private const string Room = "room:1";

    /// <summary>Uses many nodes, because the subscription could race with the first change.</summary>
    [Fact]
    public Task Handler_receives_every_change_after_the_node_is_ready() =>
        Task.WhenAll(
            Enumerable
                .Range(0, 20)
                .Select(async _ =>
                {
                    using var host = NodeHost.Build(
                        options => options.Hocon = "presence.shards = 2, akka.loglevel = OFF",
                        services => services.AddPresenceHandler<EveryNodeHandler>()
                    );
                    var starting = host.StartAsync();
                    var tracker = host.Services.GetRequiredService<Tracker>();
                    await tracker.Ready.InTime();
                    await starting.InTime();

                    await tracker.TrackAsync(Room, "ann", Owner.Connection("c1"), new { n = 1 });
                    await tracker.UpdateAsync(Room, "ann", Owner.Connection("c1"), new { n = 2 });

                    var changes = host.Services.GetServices<IPresenceHandler>().OfType<EveryNodeHandler>().Single().Changes;
                    Assert.Equal(PresenceEventKind.Joined, (await changes.ReadAsync().AsTask().InTime()).Kind);
                    var updated = await changes.ReadAsync().AsTask().InTime();
                    Assert.Equal(("""{"n":1}""", """{"n":2}"""), (updated.Previous?.Meta.ToString(), updated.Presence.Meta.ToString()));
                    await host.StopAsync().InTime();
                })
        );

    [Fact]
    public async Task Handlers_receive_the_changes_of_a_hosted_service_that_was_registered_before_them()
    {
        using var host = NodeHost.Build(
            options => options.Hocon = "presence.shards = 2, akka.loglevel = OFF",
            services =>
                services
                    .AddHostedService<Visitor>()
                    .AddPresenceHandler<EveryNodeHandler>()
                    .AddPresenceHandler<OwnNodeHandler>()
                    .AddPresenceHandler<OneNodeHandler>()
        );

        await host.StartAsync().InTime();

        var handlers = host.Services.GetServices<IPresenceHandler>().Cast<RecordingHandler>().ToList();
        Assert.Equal(3, handlers.Count);
        foreach (var handler in handlers)
        {
            foreach (var kind in new[] { PresenceEventKind.Joined, PresenceEventKind.Updated, PresenceEventKind.Left })
            {
                Assert.Equal(kind, (await handler.Changes.ReadAsync().AsTask().InTime()).Kind);
            }
        }

        await host.StopAsync().InTime();
    }

    private sealed class Visitor(Tracker tracker) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            var owner = Owner.Connection("c1");
            await tracker.Ready;
            await tracker.TrackAsync(Room, "ann", owner, new { n = 1 }, cancellationToken: cancellationToken);
            await tracker.UpdateAsync(Room, "ann", owner, new { n = 2 }, cancellationToken: cancellationToken);
            await tracker.UntrackAsync(Room, "ann", owner, cancellationToken);
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
