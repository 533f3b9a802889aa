using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>Both clients reconnect through a round-robin balancer to two nodes that allow one session per account.</summary>
public sealed class OneSessionReconnectTests : WebServerTest
{
    private const string ClientId = "laptop-0123456789";

    private readonly StallingAuthorizer _authorizer = new();

    [Fact]
    public Task The_DotNet_client_is_replaced_only_by_a_newer_device() =>
        RunAsync(async url =>
        {
            await using var client = new PresenceHubClient(url, options: new() { ClientId = ClientId });
            await client.StartAsync().InTime();
            await new PresenceRoom(client, Room).JoinAsync("ann").InTime();
            var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            client.StatusChanged += status =>
            {
                if (status == PresenceConnectionStatus.Stopped)
                    stopped.TrySetResult();
            };
            await stopped.Task.WaitAsync(3 * Expect.WaitTimeout);
            Assert.Equal(PresenceErrorCodes.Replaced, Assert.IsAssignableFrom<HubException>(client.Error).GetErrorCode());
        });

    [NodeFact]
    public async Task The_JavaScript_client_is_replaced_only_by_a_newer_device()
    {
        await JavaScriptClient.BuiltAsync();
        await RunAsync(url =>
            ConsoleProcess.ExecuteAsync("node", [JavaScriptClient.SupportFile("until-replaced.js"), url, Room, ClientId])
        );
    }

    private async Task RunAsync(Func<string, Task> joinUntilReplaced)
    {
        var first = await StartAsync(first: null);
        HubApp[] apps = [first, await StartAsync(first)];
        await using var balancer = new Balancer(apps.Select(app => app.Url));
        await using var changes = await first.Tracker.SubscribeAsync(Room);
        await using var otherHub = await SignalRClient.ConnectAsync(
            new Uri(first.Url, $"{UsersHub.Path}?user=ann&presence_client={ClientId}")
        );
        var laptop = joinUntilReplaced($"{balancer.Url}hubs/presence?user=ann");
        await changes.NextAsync();

        // The first rejoin stalls, and arrives after the second. The servers still hold both dead connections.
        _authorizer.StallsNextJoin = true;
        balancer.BreakClientSide();
        await _authorizer.Stalled.Task.InTime();
        balancer.BreakClientSide();
        var rejoined = Assert.Single((await changes.NextAsync()).After);
        _authorizer.Resumed.SetResult();

        await Expect.UntilAsync(
            () =>
                apps.SelectMany(app => app.Services.GetRequiredService<SessionRegistry>().All).Count(session => session.CloseReason is null)
                == 2,
            "the dead connections to be closed"
        );
        Assert.All(apps, app => Assert.Equal(rejoined.Ref, Assert.Single(app.Tracker.List(Room)).Ref));
        Assert.False(laptop.IsCompleted);
        await otherHub.CallAsync("Echo", "still open");

        // The laptop goes offline, and comes back unattended after a login on a phone.
        await otherHub.DisposeAsync();
        balancer.Partition();
        await Expect.UntilAsync(() => !apps.Any(app => app.Tracker.IsOnline("ann")), "the laptop to leave");
        await using var phone = await SignalRClient.ConnectAsync(new Uri($"{first.Hub}?user=ann"));
        await phone.JoinAsync(Room, "ann");
        balancer.Heal();

        await laptop.InTime();
        Assert.NotEmpty(await phone.JoinAsync(Room, "ann"));
    }

    private async Task<HubApp> StartAsync(HubApp? first) =>
        DisposeAfterTest(
            await HubApp.StartAsync(
                "presence.leave-grace = 0 s",
                first,
                add: services => UsersHub.AddTo(services),
                map: UsersHub.Map,
                configure: options =>
                    (options.ConnectionsPerKeyMax, options.ConnectionsPerKeyPolicy) = (1, ConnectionsPerKeyPolicy.CloseOldest),
                authorizer: _authorizer
            )
        );

    private sealed class StallingAuthorizer : OpenAuthorizer
    {
        public bool StallsNextJoin { get; set; }

        public TaskCompletionSource Stalled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Resumed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        )
        {
            if (StallsNextJoin && topic == Room && Stalled.TrySetResult())
                await Resumed.Task;
            return PresenceAccess.Allowed;
        }
    }
}
