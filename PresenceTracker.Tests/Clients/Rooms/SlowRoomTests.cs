using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>A room of our clients does not wait for the authorizer's answer about another room.</summary>
public sealed class SlowRoomTests : WebServerTest
{
    public enum Setup
    {
        BuiltInHub,
        DerivedHubWithUserTracking,
        ConcurrentFilter,
    }

    public static TheoryData<Setup> Setups => [.. Enum.GetValues<Setup>()];

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task A_slow_check_delays_no_update_message_leave_or_join_of_another_room(Setup setup)
    {
        var client = await ConnectAsync(setup);
        var (kept, left) = (new PresenceRoom(client, "kept"), new PresenceRoom(client, "left"));
        await Task.WhenAll(kept.JoinAsync("ann"), left.JoinAsync("ann")).InTime();

        var slow = new PresenceRoom(client, "slow").JoinAsync("ann");
        await kept.UpdateAsync(new { n = 2 }).InTime();
        await kept.SendAsync("said").InTime();
        await left.LeaveAsync().InTime();

        Assert.False(slow.IsCompleted);
        await Task.WhenAll(new PresenceRoom(client, "release").JoinAsync("ann"), slow).InTime();
    }

    [Theory]
    [MemberData(nameof(Setups))]
    public async Task Fifty_joins_are_authorized_concurrently(Setup setup)
    {
        var client = await ConnectAsync(setup);
        var rooms = Enumerable.Range(0, 50).Select(n => new PresenceRoom(client, $"many:{n}")).ToList();

        await Task.WhenAll(rooms.Select(room => room.JoinAsync("ann"))).InTime();

        await Expect.UntilAsync(() => rooms.TrueForAll(room => room.Keys.ContainsKey("ann")), "every room to list ann");
    }

    [Fact]
    public async Task A_user_who_leaves_all_rooms_for_a_slow_one_stays_online()
    {
        var client = await ConnectAsync(Setup.BuiltInHub);
        var (first, last) = (new PresenceRoom(client, "first"), new PresenceRoom(client, "last"));
        await Task.WhenAll(first.JoinAsync("ann"), last.JoinAsync("ann")).InTime();

        var slow = new PresenceRoom(client, "slow").JoinAsync("ann");
        await first.LeaveAsync().InTime();
        var left = last.LeaveAsync();
        using var counts = client.WatchCounts(["last"]);
        await counts.WaitUntilActiveAsync().InTime();

        Assert.Equal(1, counts.Counts["last"].Keys);
        await Task.WhenAll(new PresenceRoom(client, "release").JoinAsync("ann"), slow, left).InTime();
    }

    [NodeFact]
    [Trait(Suite.Name, Suite.Integration)]
    public async Task A_slow_check_delays_no_other_room_of_the_JavaScript_client() =>
        await JavaScriptClient.RunScenarioAsync(await StartAsync(Setup.BuiltInHub), "slowRoom");

    [NodeFact]
    [Trait(Suite.Name, Suite.Integration)]
    public async Task Fifty_joins_of_the_JavaScript_client_are_authorized_concurrently() =>
        await JavaScriptClient.RunScenarioAsync(await StartAsync(Setup.BuiltInHub), "manyRooms");

    private async Task<PresenceHubClient> ConnectAsync(Setup setup)
    {
        var client = DisposeAfterTest(new PresenceHubClient($"{await StartAsync(setup)}"));
        await client.StartAsync().InTime();
        return client;
    }

    private async Task<Uri> StartAsync(Setup setup)
    {
        var app = DisposeAfterTest(
            await HubApp.StartAsync(
                add: AddServices,
                map: routes => routes.MapHub<DerivedHub>("/derived"),
                configure: options => (options.TopicsMax, options.AllowConcurrentHubCode) = (100, setup == Setup.ConcurrentFilter),
                authorizer: new GatedAuthorizer()
            )
        );
        return setup == Setup.DerivedHubWithUserTracking ? new Uri(app.Url, "/derived") : app.Hub;

        void AddServices(IServiceCollection services)
        {
            if (setup == Setup.DerivedHubWithUserTracking)
                services.AddSignalR().AddPresence<DerivedHub>();
            if (setup == Setup.ConcurrentFilter)
                DelegateHubFilter.Denying(_ => false).AddTo(services);
        }
    }

    private sealed class DerivedHub(HubPresence presence) : PresenceHub(presence);

    /// <summary>Answers for "slow" after a join of "release", and for "many:N" once 16 of those are waiting.</summary>
    private sealed class GatedAuthorizer : OpenAuthorizer
    {
        private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _waiting;

        public override async ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        )
        {
            var isOneOfMany = topic.StartsWith("many:", StringComparison.Ordinal);
            if (topic == "release" || (isOneOfMany && Interlocked.Increment(ref _waiting) == 16))
                _gate.SetResult();
            if (topic == "slow" || isOneOfMany)
                await _gate.Task.WaitAsync(cancellationToken);
            return PresenceAccess.Allowed;
        }
    }
}
