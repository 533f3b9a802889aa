using Microsoft.Extensions.Hosting;
using PresenceTracker.Handlers;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Library.Handlers;

/// <summary>What a <c>OneNode</c> handler receives when nodes stop gracefully.</summary>
public sealed class LastNodeTests : VirtualHostsTest
{
    private readonly Database _database = new();

    private IEnumerable<string> Gone => _database.Leaves.DistinctBy(leave => leave.Id).Select(leave => leave.Presence.Key).Order();

    [Theory]
    [InlineData("stop")]
    [InlineData("stop with a job that never ends")]
    [InlineData("leave")]
    public async Task The_only_node_ends_every_session_at_its_stop(string how)
    {
        var host = await StartAsync(seed: null, "ann", "ann", "bob");
        await host.Tracker.ConnectionLostAsync("bob 2");
        var began = Time.GetUtcNow();

        if (how is "stop" or "leave")
            await Time.RunAsync(how == "stop" ? host.StopAsync() : host.Tracker.LeaveAsync());
        else
            host.BeginStop();
        await Time.AdvanceAsync(Seconds(1.1));

        Assert.Equal(["ann", "bob"], Gone);
        Assert.All(_database.Leaves, leave => Assert.Equal(LeaveReason.NodeLeft, leave.Reason));
        Assert.All(_database.Leaves, leave => Assert.InRange(leave.At!.Value - began, Seconds(-0.1), Seconds(0.1)));
        await Time.RunAsync(host.StopAsync());
        Assert.Equal(2, _database.Leaves.Count);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(0.5, false)]
    [InlineData(0, true)]
    [InlineData(2, true)]
    public async Task Two_nodes_that_stop_together_end_every_session(double secondsApart, bool isFirstSlow)
    {
        var first = await StartAsync(seed: null, "ann");
        var second = await StartAsync(first.Tracker, "bob");

        first.BeginStop();
        var stopped = isFirstSlow ? Task.CompletedTask : first.StopAsync();
        await Time.AdvanceAsync(Seconds(secondsApart));
        await Time.RunAsync(Task.WhenAll(stopped, second.StopAsync()));

        Assert.Equal(["ann", "bob"], Gone.Distinct());
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task A_rolling_deployment_reports_no_leave_and_no_reset(bool isSlow, bool hasSuccessorHandler)
    {
        var old = await StartAsync(seed: null, "ann");
        var successor = await (hasSuccessorHandler ? StartAsync(old.Tracker) : StartHostAsync(old.Tracker));

        old.BeginStop();
        await (isSlow ? Time.AdvanceAsync(Seconds(2)) : Time.RunAsync(old.StopAsync()));
        await successor.Tracker.TrackAsync(Room, "ann", Owner.Connection("again"));
        await Time.AdvanceAsync(Seconds(20));
        await Time.RunAsync(old.StopAsync());
        await Time.AdvanceAsync(Seconds(20));

        Assert.Empty(Gone);
        Assert.Single(_database.Resets);
    }

    [Fact]
    public async Task The_remaining_node_reports_all_topics_while_another_finishes_its_work()
    {
        var old = await StartAsync(seed: null, "ann");
        var successor = (await StartAsync(old.Tracker)).Tracker;
        old.BeginStop();
        await Time.AdvanceAsync(Seconds(2));

        await successor.TrackManyAsync([.. Enumerable.Range(0, 20).Select(n => new TrackRequest($"{n}", "bob", LongLease, Meta.Empty))]);
        await successor.UntrackAsync(LongLease);
        await Time.AdvanceAsync(Seconds(2.5));

        Assert.Equal(["ann", .. Enumerable.Repeat("bob", 20)], Gone);
    }

    [Fact]
    public async Task A_node_is_not_the_last_while_another_runs_on_without_its_reporter()
    {
        var running = await StartAsync(seed: null, "ann");
        var stopping = await StartAsync(running.Tracker);
        await Time.RunAsync(
            running.Host.Services.GetServices<IHostedService>().OfType<PresenceHandlerService>().Single().StopAsync(default)
        );
        await Time.AdvanceAsync(Seconds(40));

        await Time.RunAsync(stopping.StopAsync());

        Assert.Empty(Gone);
    }

    [Fact]
    public async Task A_partitioned_node_does_not_consider_itself_the_last()
    {
        var other = await StartHostAsync(seed: null);
        var isolated = await StartAsync(other.Tracker, "ann");
        InMemoryTransport.Of(isolated.Tracker).Partition(InMemoryTransport.Of(other.Tracker));
        await Time.UntilAsync(() => isolated.Tracker.Nodes.Any(node => node.State == NodeState.Down));

        await Time.RunAsync(isolated.StopAsync());

        Assert.Empty(Gone);
    }

    [Theory]
    [InlineData("is slow", 30, 20, 20)]
    [InlineData("is slow", 12.5, 12, 12.5)]
    [InlineData("throws once", 30, 20, 0)]
    [InlineData("hangs", 30, 0, 5)]
    [InlineData("hangs and ignores its token", 30, 0, 30)]
    public async Task The_stop_waits_while_the_handler_makes_progress_within_the_shutdown_timeout(
        string handler,
        double timeoutSeconds,
        int leaves,
        double seconds
    )
    {
        var host = await StartAsync(seed: null, [.. Enumerable.Range(0, 20).Select(n => $"user {n}")]);
        var calls = 0;
        var began = Time.GetUtcNow();
        _database.WriteAsync = token =>
            handler switch
            {
                "is slow" => Task.Delay(began + Seconds(Interlocked.Increment(ref calls)) - Time.GetUtcNow(), Time, token),
                "throws once" => calls++ == 0 ? throw new IOException("The database is down.") : Task.CompletedTask,
                _ => Task.Delay(Timeout.InfiniteTimeSpan, Time, handler == "hangs" ? token : CancellationToken.None),
            };
        using var timeout = new CancellationTokenSource(Seconds(timeoutSeconds), Time);

        var stopped = host.StopAsync(timeout.Token);

        Assert.InRange(await Time.UntilAsync(() => stopped.IsCompleted), Seconds(seconds), Seconds(seconds + 1));
        await stopped;
        Assert.Equal(leaves, Gone.Count());
    }

    private async Task<JobHost> StartAsync(Tracker? seed, params string[] users)
    {
        var host = await StartHostAsync(seed, services => services.AddSingleton(_database).AddScopedPresenceHandler<Attendance>());
        foreach (var (index, user) in users.Index())
            await host.Tracker.TrackAsync(Room, user, Owner.Connection($"{user} {index}"));
        await Time.AdvanceAsync(Seconds(12));
        return host;
    }

    private sealed class Database
    {
        public ConcurrentQueue<PresenceEvent> Leaves { get; } = new();

        public ConcurrentQueue<DateTimeOffset> Resets { get; } = new();

        public Func<CancellationToken, Task> WriteAsync { get; set; } = _ => Task.CompletedTask;
    }

    private sealed class Attendance(Database database) : IPresenceHandler
    {
        public PresenceHandlerScope Scope => PresenceHandlerScope.OneNode;

        public async ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken)
        {
            await database.WriteAsync(cancellationToken);
            if (key == KeyChange.Went)
                database.Leaves.Enqueue(change);
        }

        public ValueTask ResetAsync(DateTimeOffset before, CancellationToken cancellationToken)
        {
            database.Resets.Enqueue(before);
            return ValueTask.CompletedTask;
        }
    }
}
