using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.Handlers;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Library.Handlers;

/// <summary>A <see cref="PresenceHandlerScope.OneNode"/> handler that does not keep up.</summary>
public sealed class HandlerBacklogTests : IAsyncLifetime, IDisposable
{
    private const int BacklogBytesMax = 16 * 1024 * 1024;

    private readonly Owner _owner = Owner.Connection("c1");
    private readonly TaskCompletionSource _gate = new();
    private readonly RecordingLoggerProvider _log = new("PresenceTracker.Handlers");
    private IHost _host = null!;
    private MeterProbe _metrics = null!;

    private Tracker Tracker => _host.Services.GetRequiredService<Tracker>();

    private OneNodeHandler Handler => _host.Services.GetServices<IPresenceHandler>().OfType<OneNodeHandler>().Single();

    public async Task InitializeAsync()
    {
        _host = await NodeHost.StartAsync("presence.shards = 2, akka.loglevel = OFF", seed: null, services =>
            services.AddPresenceHandler<OneNodeHandler>().AddSingleton<ILoggerProvider>(_log)
        );
        _metrics = new MeterProbe(Tracker.Self.Address);
        Handler.Gate = _gate.Task;
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _host.Dispose();
        _metrics.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task Backlog_is_bounded_in_bytes_and_the_handler_still_reaches_the_current_state()
    {
        var meta = Metas.From(new { text = new string('x', 4_000) });
        for (var round = 0; round < 15; round++)
        {
            await Tracker.TrackManyAsync([
                .. Enumerable.Range(0, 500).Select(n => new TrackRequest("room:1", $"{round}-{n}", _owner, meta)),
            ]);
            await Tracker.RemoveAsync(Tracker.List("room:1"));
        }

        await Tracker.TrackAsync("room:1", "last", _owner);
        await Expect.UntilAsync(() => _metrics.Read("presence.events.coalesced") > 10_000, "the rest to be coalesced");
        Assert.InRange(_metrics.Read("presence.events.backlog"), BacklogBytesMax, BacklogBytesMax * 1.2);
        Assert.InRange(_metrics.Read("presence.events.remembered"), 1, 2.2 * BacklogBytesMax);
        Assert.InRange(_metrics.Read("presence.lastseen.keys"), 1, 200_000);
        Assert.Single(_log.Entries, entry => entry.Level == LogLevel.Warning && entry.Text.Contains("backlog", StringComparison.Ordinal));

        _gate.SetResult();
        HashSet<string> present = [];
        while (!present.SetEquals(["last"]))
        {
            var change = await Handler.Changes.ReadAsync().AsTask().InTime();
            Assert.True(change.Kind == PresenceEventKind.Joined ? present.Add(change.Presence.Key) : present.Remove(change.Presence.Key));
        }

        await _host.StopAsync().InTime();
        Assert.True(Handler.Changes.TryRead(out var left));
        Assert.Equal(("last", LeaveReason.NodeLeft), (left.Presence.Key, left.Reason));
        Assert.False(Handler.Changes.TryRead(out _));
        Assert.Single(Handler.Resets);
    }

    [Fact]
    public async Task Events_that_are_undelivered_at_shutdown_are_logged_and_counted()
    {
        await Tracker.TrackManyAsync([.. Enumerable.Range(0, 150).Select(n => new TrackRequest("room:1", $"{n}", _owner, Meta.Empty))]);
        await Expect.UntilAsync(() => _metrics.Read("presence.events.backlog") > 0 && !Handler.Resets.IsEmpty, "events to be queued");

        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(200));
        await _host.Services.GetServices<IHostedService>().OfType<PresenceHandlerService>().Single().StopAsync(timeout.Token).InTime();

        Assert.Equal(150, _metrics.Read("presence.events.abandoned"));
        Assert.Single(_log.Entries, entry =>
            entry.Text.StartsWith("This node stopped with 150 events undelivered", StringComparison.Ordinal)
        );
        await _host.StopAsync().InTime();
    }
}
