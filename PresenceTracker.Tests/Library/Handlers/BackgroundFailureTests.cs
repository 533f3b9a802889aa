using Microsoft.Extensions.Logging;
using PresenceTracker.Handlers;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Library.Handlers;

/// <summary>
/// Unexpected exceptions in tasks that nothing awaits. The reporter is the task that passes events to a <c>OneNode</c> handler. A reset
/// tells the handler to discard its earlier state, and is followed by a join for every presence.
/// </summary>
public sealed class BackgroundFailureTests
{
    private const string Failures = "presence.background.failures";
    private const string Settings = "presence.shards = 2, akka.loglevel = OFF";

    [Fact]
    public async Task Reporter_that_throws_is_logged_counted_and_restarted_with_a_reset_and_new_ids()
    {
        var clock = new FailingClock();
        using var log = new RecordingLoggerProvider("PresenceTracker.Handlers");
        using var host = NodeHost.Build(
            options => (options.Hocon, options.TimeProvider) = (Settings, clock),
            services => services.AddPresenceHandler<OneNodeHandler>().AddSingleton<ILoggerProvider>(log)
        );
        await host.StartAsync().InTime();
        var tracker = host.Services.GetRequiredService<Tracker>();
        var handler = host.Services.GetServices<IPresenceHandler>().OfType<OneNodeHandler>().Single();
        await tracker.Ready.InTime();
        using var metrics = new MeterProbe(tracker.Self.Address);
        await tracker.TrackAsync("room:1", "ann", Owner.Connection("c1"));
        List<PresenceEvent> joins = [await handler.Changes.ReadAsync().AsTask().InTime()];

        for (var failure = 0; failure < 2; failure++)
        {
            clock.FailOnce();
            joins.Add(await handler.Changes.ReadAsync().AsTask().InTime());
        }

        Assert.Distinct(joins.Select(joined => joined.Id));
        Assert.Equal(3, handler.Resets.Count);
        Assert.Equal(2, metrics.Read(Failures));
        Assert.Equal(2, log.Entries.Count(entry => entry.Level == LogLevel.Error));
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task Loop_that_throws_is_counted_and_restarted()
    {
        await using var node = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0, Hocon = Settings }).InTime();
        using var metrics = new MeterProbe(node.Tracker.Self.Address);
        var runs = 0;

        await node
            .Tracker.Background.RunLoopAsync("test", () => ++runs == 1 ? throw new InvalidOperationException() : Task.CompletedTask)
            .InTime();

        Assert.Equal(2, runs);
        Assert.Equal(1, metrics.Read(Failures));
    }

    /// <summary>Throws when the reporter next reads it at a tick. The node's actors share the clock, and must not be affected.</summary>
    private sealed class FailingClock : TimeProvider
    {
        private volatile bool _fails;

        public void FailOnce() => _fails = true;

        public override DateTimeOffset GetUtcNow()
        {
            if (!_fails || !Environment.StackTrace.Contains($"{nameof(ReporterRun)}.TickAsync", StringComparison.Ordinal))
                return base.GetUtcNow();

            _fails = false;
            throw new InvalidOperationException("Injected failure.");
        }
    }
}
