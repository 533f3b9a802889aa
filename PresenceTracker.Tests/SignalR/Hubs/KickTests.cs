using PresenceTracker.Handlers;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>
/// Bans that an application implements with its own handler and authorizer, as earlier manuals described, must keep working.
/// </summary>
public sealed class KickTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task A_custom_ban_disconnects_the_user_on_another_server_and_rejects_a_rejoin()
    {
        await using var first = await HubApp.StartInMemoryAsync("presence.leave-grace = 1 h", map: HubApp.SignInByQuery, add: AddBans);
        await using var second = await HubApp.StartInMemoryAsync(
            "presence.leave-grace = 1 h",
            first,
            map: HubApp.SignInByQuery,
            add: AddBans
        );
        await using var alice = await ConnectAsync(second, "alice");
        await alice.JoinAsync(Room, "alice");
        await using var bob = await ConnectAsync(second, "bob");
        await bob.JoinAsync(Room, "bob");
        await second.Tracker.TrackAsync(Room, "alice", Owner.Lease(TimeSpan.FromMinutes(1)));
        await Expect.UntilAsync(() => first.Tracker.Count(Room) == new TopicCount(2, 3), "both to be there");

        await first.Services.GetRequiredService<Bans>().AddAsync(Room, "alice", TimeSpan.FromMinutes(10));

        await alice.CloseErrorAsync();
        await Expect.UntilAsync(() => first.Tracker.Count(Room) == new TopicCount(2, 2), "only bob and alice's lease to remain");
        await using var again = await ConnectAsync(second, "alice");
        await again.AssertRejectedAsync("you are banned", "Join", Room, "alice", null);
        await again.AssertRejectedAsync("this is not your name", "Join", Room, "alice 2", null);
    }

    [Fact]
    public async Task A_client_cannot_create_a_custom_ban()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: HubApp.SignInByQuery, add: AddBans);
        await using var mallory = await ConnectAsync(app, "out:bob");

        await mallory.AssertRejectedAsync("bans are for moderators", "Join", "out:" + Room, "out:bob", null);

        Assert.False(app.Services.GetRequiredService<Bans>().Has(Room, "bob"));
    }

    private static Task<SignalRClient> ConnectAsync(HubApp app, string user) =>
        SignalRClient.ConnectAsync(new Uri(app.Hub, "?user=" + user));

    private static void AddBans(IServiceCollection services)
    {
        services.AddSingleton<Bans>();
        services.AddSingleton<Connections>();
        services.Configure<HubOptions>(options => options.AddFilter<Connections>());
        services.AddSingleton<IPresenceAuthorizer, BanAuthorizer>();
        services.AddPresenceHandler<BanHandler>();
    }

    private sealed class Bans(Tracker tracker)
    {
        public const string Prefix = "out:";

        public Task AddAsync(string room, string user, TimeSpan time) =>
            tracker.TrackAsync(Prefix + room, Prefix + user, Owner.Lease(time));

        public bool Has(string room, string user) => tracker.GetByKey(Prefix + room, Prefix + user).Count > 0;
    }

    private sealed class Connections : IHubFilter
    {
        private readonly ConcurrentDictionary<string, HubCallerContext> _all = new();

        public Task OnConnectedAsync(HubLifetimeContext context, Func<HubLifetimeContext, Task> next)
        {
            _all[context.Context.ConnectionId] = context.Context;
            return next(context);
        }

        public Task OnDisconnectedAsync(HubLifetimeContext context, Exception? exception, Func<HubLifetimeContext, Exception?, Task> next)
        {
            _all.TryRemove(context.Context.ConnectionId, out _);
            return next(context, exception);
        }

        public void End(string id)
        {
            if (_all.TryGetValue(id, out var connection))
                connection.Abort();
        }
    }

    private sealed class BanHandler(Tracker tracker, Bans bans, Connections connections) : IPresenceHandler
    {
        public PresenceHandlerScope Scope => PresenceHandlerScope.EveryNode;

        public async ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken)
        {
            var (room, user) = (WithoutPrefix(change.Presence.Topic), WithoutPrefix(change.Presence.Key));
            if (change.Kind != PresenceEventKind.Joined || !bans.Has(room, user))
                return;
            foreach (var presence in tracker.GetByKey(room, user))
            {
                if (presence.Node != tracker.Self || !presence.Owner.StartsWith("connection:", StringComparison.Ordinal))
                    continue;
                var connection = presence.Owner["connection:".Length..];
                connections.End(connection);
                await tracker.UntrackAsync(room, user, Owner.Connection(connection), cancellationToken);
            }
        }

        private static string WithoutPrefix(string name) =>
            name.StartsWith(Bans.Prefix, StringComparison.Ordinal) ? name[Bans.Prefix.Length..] : name;
    }

    private sealed class BanAuthorizer(Bans bans) : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) =>
            new(
                topic.StartsWith(Bans.Prefix, StringComparison.Ordinal) ? PresenceAccess.Refused("bans are for moderators")
                : key != caller.UserId ? PresenceAccess.Refused("this is not your name")
                : bans.Has(topic, key) ? PresenceAccess.Refused("you are banned")
                : PresenceAccess.Allowed
            );
    }
}
