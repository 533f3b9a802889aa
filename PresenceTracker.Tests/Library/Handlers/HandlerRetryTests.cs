using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using PresenceTracker.Handlers;
using PresenceTracker.Hosting;
using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Library.Handlers;

/// <summary>Handlers that throw, in each scope.</summary>
public sealed class HandlerRetryTests : VirtualHostsTest, IDisposable
{
    private static readonly Owner Tab = Owner.Connection("tab");

    private readonly RecordingLoggerProvider _log = new("PresenceTracker.Handlers");

    public static TheoryData<PresenceHandlerScope> Scopes => [.. Enum.GetValues<PresenceHandlerScope>()];

    public void Dispose() => _log.Dispose();

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task A_leave_that_fails_once_is_retried_with_the_same_id_and_nothing_else_is_repeated(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope);
        handler.Fails = change => change.Kind == PresenceEventKind.Left && handler.Failed.IsEmpty;
        var tracker = (await StartAsync(handler)).Tracker;

        await VisitAsync(tracker, "ann");
        await VisitAsync(tracker, "ann");
        await Time.AdvanceAsync(Seconds(30));

        Assert.Equal(["ann Came", "ann Went", "ann Came", "ann Went"], handler.Summary);
        Assert.Equal(Assert.Single(handler.Failed), handler.Handled.ElementAt(1).Change);
        Assert.Equal(LogLevel.Warning, Assert.Single(_log.Entries, entry => entry.Level > LogLevel.Information).Level);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task An_outage_of_two_minutes_loses_no_event_and_keeps_the_order_of_each_key(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope) { Fails = _ => true };
        var tracker = (await StartAsync(handler)).Tracker;

        for (var visit = 0; visit < 600; visit++)
            await VisitAsync(tracker, $"user {visit % 3}");
        await Time.AdvanceAsync(Seconds(120));
        handler.Fails = _ => false;
        await Time.AdvanceAsync(Seconds(12));

        Assert.Equal(1_200, handler.Handled.Count);
        Assert.All(handler.Handled.GroupBy(each => each.Change.Presence.Key, each => each.Key), changes =>
            Assert.Equal(Enumerable.Range(0, 400).Select(index => index % 2 == 0 ? KeyChange.Came : KeyChange.Went), changes)
        );
        Assert.InRange(handler.Failed.Count, 3, 100);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task An_event_that_always_fails_delays_no_other_key_by_more_than_a_second(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope) { Fails = change => change.Presence.Key == "mallory" };
        var tracker = (await StartAsync(handler)).Tracker;
        await VisitAsync(tracker, "mallory");
        await Time.AdvanceAsync(Seconds(40));

        await VisitAsync(tracker, "ann");
        await Time.AdvanceAsync(Seconds(1));

        Assert.Equal(["ann Came", "ann Went"], handler.Summary);
    }

    [Theory]
    [InlineData(PresenceHandlerScope.EveryNode, 0)]
    [InlineData(PresenceHandlerScope.EveryNode, 0.05)]
    [InlineData(PresenceHandlerScope.EveryNode, 5)]
    [InlineData(PresenceHandlerScope.OneNode, 0)]
    [InlineData(PresenceHandlerScope.OneNode, 0.05)]
    [InlineData(PresenceHandlerScope.OneNode, 5)]
    public async Task A_thousand_failing_keys_delay_no_other_key_by_more_than_a_second(PresenceHandlerScope scope, double timeout)
    {
        var handler = new Handler(scope) { Fails = change => change.Presence.Key.StartsWith("bad", StringComparison.Ordinal) };
        handler.BeforeFailure = token => Task.Delay(Seconds(timeout), Time, token);
        var tracker = (await StartAsync(handler)).Tracker;
        await tracker.TrackManyAsync([.. Enumerable.Range(0, 1_000).Select(n => new TrackRequest(Room, $"bad {n}", Tab, Meta.Empty))]);

        for (var second = 0; second < 8; second++)
        {
            await tracker.TrackAsync(Room, $"user {second}", Tab);
            await Time.AdvanceAsync(Seconds(1));
            Assert.Equal(second + 1, handler.Handled.Count);
        }

        handler.Fails = _ => false;
        await Time.UntilAsync(() => handler.Handled.Count == 1_008);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task A_leave_ends_the_retries_of_an_unreadable_update_while_other_events_succeed(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope) { Fails = change => change.Kind == PresenceEventKind.Updated };
        var tracker = (await StartAsync(handler)).Tracker;
        await tracker.TrackAsync(Room, "eve", Tab);
        await tracker.UpdateAsync(Room, "eve", Tab, new { name = 7 });
        await tracker.UntrackAsync(Room, "eve", Tab);

        await VisitAsync(tracker, "ann");
        await Time.AdvanceAsync(Seconds(5));

        Assert.Equal(["eve Came", "ann Came", "ann Went", "eve Went"], handler.Summary.Take(4));
        Assert.Single(_log.Entries, entry => entry.Level == LogLevel.Error);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task An_outage_is_reported_and_loses_no_visit_of_a_handler_that_ignores_updates(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope);
        var tracker = (await StartAsync(handler)).Tracker;
        await tracker.TrackAsync(Room, "early", Tab);
        await Time.AdvanceAsync(Seconds(1));
        handler.Fails = change => change.Kind != PresenceEventKind.Updated;
        await VisitAsync(tracker, "ann");
        await Time.AdvanceAsync(Seconds(5));
        Assert.Equal(HealthStatus.Degraded, PresenceHealthCheck.Check(tracker, HealthStatus.Unhealthy).Status);
        Assert.Single(_log.Entries, entry => entry.Text.Contains("outage", StringComparison.Ordinal));

        await tracker.UpdateAsync(Room, "early", Tab, new { n = 1 });
        await Time.AdvanceAsync(Seconds(40));
        handler.Fails = _ => false;
        await Time.AdvanceAsync(Seconds(11));

        Assert.Equal(["ann Came", "ann Went"], handler.Summary.Where(each => each.StartsWith("ann", StringComparison.Ordinal)));
        Assert.Contains("early None", handler.Summary);
        Assert.Equal(HealthStatus.Healthy, PresenceHealthCheck.Check(tracker, HealthStatus.Unhealthy).Status);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task An_outage_keeps_a_bounded_number_of_large_metas_and_the_handler_ends_up_right(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope) { Fails = _ => true };
        var tracker = (
            await StartHostAsync(seed: null, services => services.AddSingleton(handler).AddPresenceHandler<Forwarder>())
        ).Tracker;
        const int Users = 5_000;
        var text = new string('x', 3_500);
        List<WeakReference> versions = [];

        for (var round = 0; round < 12; round++)
        {
            var meta = Metas.From(new { round, text });
            foreach (var users in Enumerable.Range(0, Users).Chunk(500))
                await tracker.TrackOrUpdateManyAsync([.. users.Select(n => new TrackRequest(Room, $"{n}", Tab, meta))]);
            await Time.AdvanceAsync(Seconds(0.5));
            versions.AddRange(tracker.List(Room).Select(presence => new WeakReference(presence)));
        }

        // Besides the backlog, the current list and the one that the handler knows stay in memory.
        GC.Collect();
        Assert.InRange(versions.Count(version => version.IsAlive), Users, 7 * Users);

        handler.Fails = _ => false;
        await Time.AdvanceAsync(Seconds(12));
        var latest = handler.Handled.Select(each => each.Change.Presence).GroupBy(presence => presence.Key, (_, all) => all.Last());
        Assert.Equal(tracker.List(Room).Select(presence => presence.Ref).Order(), latest.Select(presence => presence.Ref).Order());
    }

    [Fact]
    public async Task A_handler_of_the_default_scope_receives_the_leaves_when_the_last_node_stops()
    {
        var (first, last) = (new Handler(PresenceHandlerScope.EveryNode), new Handler(PresenceHandlerScope.EveryNode));
        var firstHost = await StartAsync(first);
        var lastHost = await StartHostAsync(firstHost.Tracker, services => Add(services, last));
        await lastHost.Tracker.TrackAsync(Room, "ann", Tab);
        await lastHost.Tracker.TrackAsync(Room, "ann", LongLease);
        await Time.AdvanceAsync(Seconds(1));

        await Time.RunAsync(firstHost.StopAsync());
        await Time.RunAsync(lastHost.StopAsync());

        Assert.Equal(["ann Came", "ann None"], first.Summary);
        Assert.Equal(["ann Came", "ann None", "ann None", "ann Went"], last.Summary);
        Assert.Equal(LeaveReason.NodeLeft, last.Handled.Last().Change.LeaveReason);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task A_busy_key_that_always_fails_blocks_no_other_key(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope) { Fails = change => change.Presence.Key == "mallory" };
        var tracker = (await StartAsync(handler)).Tracker;

        for (var round = 0; round < 80; round++)
        {
            await ChurnAsync(tracker, "mallory");
            await VisitAsync(tracker, "ann");
            await Time.AdvanceAsync(Seconds(0.1));
        }

        await Time.AdvanceAsync(Seconds(1));
        Assert.Equal(Enumerable.Range(0, 160).Select(index => index % 2 == 0 ? "ann Came" : "ann Went"), handler.Summary);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task The_events_of_a_busy_key_are_merged_during_an_outage(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope) { Fails = _ => true };
        var tracker = (await StartAsync(handler)).Tracker;
        for (var round = 0; round < 150; round++)
        {
            await ChurnAsync(tracker, "eve");
            await Time.AdvanceAsync(Seconds(0.1));
        }

        await tracker.TrackAsync(Room, "eve", Tab);
        handler.Fails = _ => false;
        await Time.AdvanceAsync(Seconds(11));

        Assert.InRange(handler.Handled.Count, 3, 10_000);
        HashSet<Presence> listed = [];
        foreach (var (change, key) in handler.Handled)
        {
            Assert.True(change.Kind == PresenceEventKind.Joined || listed.Remove(change.Previous ?? change.Presence));
            Assert.Equal(change.Kind == PresenceEventKind.Joined && listed.Count == 0, key == KeyChange.Came);
            Assert.True(change.Kind == PresenceEventKind.Left || listed.Add(change.Presence));
            Assert.Equal(listed.Count == 0, key == KeyChange.Went);
        }

        Assert.Equal(Tab.Id, Assert.Single(listed).Owner);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task Events_that_wait_for_a_retry_get_a_last_attempt_when_the_host_stops(PresenceHandlerScope scope)
    {
        var handler = new Handler(scope) { Fails = _ => true };
        var host = await StartAsync(handler);
        await VisitAsync(host.Tracker, "ann");

        // The backoff is then longer than the shutdown.
        await Time.UntilAsync(() => handler.Failed.Count == 7);
        handler.Fails = _ => false;
        await Time.RunAsync(host.StopAsync());

        Assert.Equal(["ann Came", "ann Went"], handler.Summary);
        Assert.DoesNotContain(_log.Entries, entry => entry.Text.Contains("undelivered", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(PresenceHandlerScope.EveryNode, "ann Went")]
    [InlineData(PresenceHandlerScope.OneNode, "ann Went", "ann Went")]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task An_event_is_dropped_after_an_hour_and_the_next_one_of_its_key_follows(
        PresenceHandlerScope scope,
        params string[] expected
    )
    {
        var handler = new Handler(scope) { Fails = change => change.Kind == PresenceEventKind.Joined };
        await VisitAsync((await StartAsync(handler)).Tracker, "ann");

        await Time.AdvanceAsync(TimeSpan.FromMinutes(59));
        Assert.Empty(handler.Handled);
        await Time.AdvanceAsync(TimeSpan.FromMinutes(2));

        // With OneNode, the key's current state follows the dropped event.
        Assert.Equal(expected, handler.Summary);
        Assert.Single(_log.Entries, entry => entry.Level == LogLevel.Error);
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task A_handler_that_always_throws_delays_no_other_handler_and_has_a_bounded_backlog(PresenceHandlerScope scope)
    {
        var (broken, healthy) = (new Handler(scope) { Fails = _ => true }, new OtherHandler(scope));
        var tracker = (await StartAsync(broken, healthy)).Tracker;
        using var metrics = new MeterProbe(tracker.Self.Address);
        var meta = Metas.From(new { text = new string('x', 2_000) });

        for (var round = 0; round < 1_200; round++)
        {
            await tracker.TrackManyAsync([.. Enumerable.Range(0, 10).Select(n => new TrackRequest(Room, $"{round}-{n}", Tab, meta))]);
            await Time.RunAsync(tracker.UntrackAsync(Tab));
        }

        await tracker.TrackAsync(Room, "last", Tab);
        await Time.AdvanceAsync(Seconds(2));
        Assert.Equal(24_001, healthy.Handled.Count);
        Assert.True(
            metrics.Read(scope == PresenceHandlerScope.OneNode ? "presence.events.coalesced" : "presence.subscriptions.lagged") > 0
        );

        broken.Fails = _ => false;
        await Time.AdvanceAsync(Seconds(15));
        Assert.InRange(broken.Handled.Count, 1_000, 20_000);
        Assert.Equal(
            ["last"],
            broken.Handled.GroupBy(each => each.Change.Presence.Key).Where(key => key.Last().Key == KeyChange.Came).Select(key => key.Key)
        );
    }

    [Theory]
    [MemberData(nameof(Scopes))]
    public async Task A_handler_that_always_throws_does_not_hold_up_the_shutdown_and_its_events_are_logged(PresenceHandlerScope scope)
    {
        var host = await StartAsync(new Handler(scope) { Fails = _ => true });
        await VisitAsync(host.Tracker, "ann");
        await Time.AdvanceAsync(Seconds(1));

        var stopped = host.StopAsync();

        Assert.InRange(await Time.UntilAsync(() => stopped.IsCompleted), Seconds(0), Seconds(6));
        await stopped;
        Assert.Single(_log.Entries, entry => entry.Text.Contains("2 events undelivered", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Another_node_delivers_the_events_that_a_stopped_node_was_retrying()
    {
        var (broken, healthy) = (new Handler(PresenceHandlerScope.OneNode), new Handler(PresenceHandlerScope.OneNode));
        var stopping = await StartAsync(broken);
        var staying = await StartHostAsync(stopping.Tracker, services => Add(services, healthy));
        await Time.AdvanceAsync(Seconds(15));
        broken.Fails = _ => true;
        for (var topic = 0; topic < 40; topic++)
            await VisitAsync(staying.Tracker, $"user {topic}", $"room {topic}");
        await Time.AdvanceAsync(Seconds(40));

        await Time.RunAsync(stopping.StopAsync());
        await Time.AdvanceAsync(Seconds(20));

        Assert.NotEmpty(broken.Failed);
        Assert.Equal(80, healthy.Summary.Distinct().Count());
    }

    [Fact]
    public async Task A_reset_that_fails_is_retried_before_any_event()
    {
        var handler = new Handler(PresenceHandlerScope.OneNode) { FailsReset = true };
        await VisitAsync((await StartAsync(handler)).Tracker, "ann");
        await Time.AdvanceAsync(Seconds(5));
        Assert.Empty(handler.Handled);

        handler.FailsReset = false;
        await Time.AdvanceAsync(Seconds(11));

        Assert.Single(handler.Resets);
        Assert.Equal(["ann Came", "ann Went"], handler.Summary);
    }

    /// <summary>Lets 50 tabs of one user join with a large meta, update it, and leave.</summary>
    private async Task ChurnAsync(Tracker tracker, string key)
    {
        var meta = Metas.From(new { text = new string('x', 2_000) });
        var tabs = Enumerable.Range(0, 50).Select(n => new TrackRequest(Room, key, Owner.Connection($"{n}"), meta)).ToList();
        await tracker.TrackManyAsync(tabs);
        await tracker.TrackOrUpdateManyAsync([.. tabs.Select(tab => new TrackRequest(Room, tab.Key, tab.Owner, Meta.Empty))]);
        await Time.RunAsync(tracker.RemoveAsync(tracker.List(Room)));
    }

    private async Task VisitAsync(Tracker tracker, string key, string topic = Room)
    {
        await tracker.TrackAsync(topic, key, Tab);
        await tracker.UntrackAsync(topic, key, Tab);
        await Time.RunAsync(tracker.WaitForIdleAsync());
    }

    private Task<JobHost> StartAsync(params Handler[] handlers) => StartHostAsync(seed: null, services => Add(services, handlers));

    private void Add(IServiceCollection services, params Handler[] handlers)
    {
        services.AddSingleton<ILoggerProvider>(_log).AddPresenceHandler<EveryNodeHandler>();
        foreach (var handler in handlers)
            services.AddSingleton<IPresenceHandler>(handler);
    }

    private class Handler(PresenceHandlerScope scope) : IPresenceHandler
    {
        public PresenceHandlerScope Scope => scope;

        public Func<PresenceEvent, bool> Fails { get; set; } = _ => false;

        public Func<CancellationToken, Task> BeforeFailure { get; set; } = _ => Task.CompletedTask;

        public bool FailsReset { get; set; }

        public ConcurrentQueue<PresenceEvent> Failed { get; } = new();

        public ConcurrentQueue<(PresenceEvent Change, KeyChange Key)> Handled { get; } = new();

        public ConcurrentQueue<DateTimeOffset> Resets { get; } = new();

        public IEnumerable<string> Summary => Handled.Select(each => $"{each.Change.Presence.Key} {each.Key}");

        public async ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (Fails(change))
            {
                Failed.Enqueue(change);
                await BeforeFailure(cancellationToken);
                throw new IOException("The database is down.");
            }

            Handled.Enqueue((change, key));
        }

        public ValueTask ResetAsync(DateTimeOffset before, CancellationToken cancellationToken)
        {
            if (FailsReset)
                throw new IOException("The database is down.");

            Resets.Enqueue(before);
            return ValueTask.CompletedTask;
        }
    }

    // Registers a handler without the recording one of Add, which keeps every event alive.
    private sealed class Forwarder(Handler handler) : IPresenceHandler
    {
        public PresenceHandlerScope Scope => handler.Scope;

        public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken) =>
            handler.HandleAsync(change, key, cancellationToken);
    }

    // OneNode handlers of the same type would share the events.
    private sealed class OtherHandler(PresenceHandlerScope scope) : Handler(scope);
}
