using Microsoft.Extensions.Hosting;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Contract;

/// <summary>Makes each kind of call in each phase of a slow shutdown. A changed row can break a released program.</summary>
public sealed class ShutdownContractTests : VirtualNodesTest
{
    private const string Legend = """
        The result of a call that begins in each phase. A node that is alone does not drain, and is only Stopping in that column.
        THROWS is TrackerStoppedException, and CANCELED is an OperationCanceledException around one. @ names a later phase in which it ends.

        """;

    private static readonly string[] Phases = ["Ready", "Draining", "Closing", "Withdrawn", "Stopped", "Leaving", "Terminated"];

    private string _phase = "";

    [Fact]
    public async Task Each_call_has_its_approved_result_in_each_phase()
    {
        var peer = (await StartClusterAsync(count: 1))[0].Tracker;
        Row[] all = [.. await ShutDownAsync(peer), .. await ShutDownAsync(peer: null)];

        var rows = all.GroupBy(row => (row.Call, row.Owner))
            .SelectMany(call => Merge(Merge(call, row => row with { Token = "any" }), row => row with { Cluster = "any" }))
            .Prepend(new Row("Call", "Owner", "Token", "Cluster", Join(Phases)))
            .Select(row => $"{row.Call, -29}{row.Owner, -14}{row.Token, -7}{row.Cluster, -9}{row.Results}\n");
        Approved.Verify("shutdown", $"{Legend.ReplaceLineEndings("\n")}\n{string.Concat(rows)}");

        static IEnumerable<Row> Merge(IEnumerable<Row> rows, Func<Row, Row> generalize) =>
            rows.GroupBy(generalize).Select(equal => equal.Count() > 1 ? equal.Key : equal.Single());
    }

    private static string Join(IEnumerable<string> cells) => string.Concat(cells.Select(cell => cell.PadRight(20))).TrimEnd();

    private async Task<IEnumerable<Row>> ShutDownAsync(Tracker? peer)
    {
        var (service, left) = (new SlowService(), new TaskCompletionSource());
        var app = await StartAsync(peer, service);
        app.Tracker.Leaving += () => left.Task;
        using var caller = new CancellationTokenSource();
        var cells = await TrackCellsAsync(app, peer, caller.Token);

        await CallAsync("Ready", thenWait: 1);
        var stopped = Task.Run(app.StopAsync);
        await CallAsync("Draining", thenWait: 6);
        service.Stopping.SetResult();
        await CallAsync("Closing", thenWait: 0.85);
        await CallAsync("Withdrawn", thenWait: 2.9);
        await CallAsync("Stopped", thenWait: 4);
        service.Stop.SetResult();
        await CallAsync("Leaving", thenWait: 1);
        _phase = "Terminated";
        left.SetResult();
        await Time.RunAsync(stopped);
        await CallAsync("Terminated", thenWait: 5);

        return from cell in cells
            group cell.Result by (cell.Call, cell.Token) into row
            let token = row.Key.Token.CanBeCanceled ? "yes" : "no"
            select new Row(row.Key.Call.Name, row.Key.Call.Owner, token, peer is null ? "alone" : "peer", Join(row));

        async Task CallAsync(string phase, double thenWait)
        {
            _phase = phase;
            await Time.AdvanceAsync(Seconds(0.1));
            foreach (var cell in cells.Where(cell => cell.Phase == phase))
                _ = Task.Run(async () => cell.Result = await cell.RunAsync() + (_phase == phase ? "" : $" @{_phase}"));
            await Time.AdvanceAsync(Seconds(thenWait));
        }
    }

    private async Task<HubApp> StartAsync(Tracker? peer, SlowService service)
    {
        var app = await StartAppAsync(services =>
        {
            services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(service));
            services.Configure<HostOptions>(host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan);
            services.Configure<PresenceHubOptions>(hub => hub.DrainTimeout = Seconds(5));

            // A handover would shift the phases. LeaseHandoverTests has the writes to leases that have moved.
            services.Configure<PresenceTrackerOptions>(node => node.LeaseHandover = false);
            if (peer is not null)
                services.Configure<PresenceTrackerOptions>(node => node.Seeds.Add(peer.Self.Address));
        });

        // Only a node with clients drains.
        await WatchAsync(app);
        return app;
    }

    // Each call has a key of its own, so that it cannot affect the others.
    private async Task<List<Cell>> TrackCellsAsync(HubApp app, Tracker? peer, CancellationToken cancelable)
    {
        var actor = Owner.Actor(app.Node.System.ActorOf(Props.Empty));
        var calls =
            from call in ShutdownCalls.Of(app)
            where peer is not null || call.Owner != ShutdownCalls.PeersLease
            from token in new[] { CancellationToken.None, cancelable }
            from phase in Phases
            select (call, token, phase);
        List<Cell> cells = [];
        foreach (var (call, token, phase) in calls)
        {
            var key = $"key-{cells.Count}";
            var owner = call.Owner switch
            {
                ShutdownCalls.Connection => Owner.Connection(key),
                ShutdownCalls.Actor => actor,
                _ => LongLease,
            };
            if (call.Owner != ShutdownCalls.NoOwner)
                await (call.Owner == ShutdownCalls.PeersLease ? peer! : app.Tracker).TrackAsync(ShutdownCalls.Topic, key, owner);
            cells.Add(new Cell(call, phase, key, owner, token));
        }

        await Time.AdvanceAsync(Seconds(3));
        return cells;
    }

    private sealed record Row(string Call, string Owner, string Token, string Cluster, string Results);

    private sealed record Cell(ShutdownCall Call, string Phase, string Key, Owner Owner, CancellationToken Token)
    {
        public string Result { get; set; } = "HANGS";

        public async Task<string> RunAsync()
        {
            try
            {
                return $"{await Call.RunAsync(Key, Owner, Token)}";
            }
            catch (Exception failure)
            {
                return failure switch
                {
                    TrackerStoppedException => "THROWS",
                    OperationCanceledException { InnerException: TrackerStoppedException } => "CANCELED",
                    _ => failure.GetType().Name,
                };
            }
        }
    }

    private sealed class SlowService : IHostedLifecycleService
    {
        public TaskCompletionSource Stopping { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Stop { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Stopping.Task;

        public Task StopAsync(CancellationToken cancellationToken) => Stop.Task;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
