using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>What a client can do in a topic in which the server tracks it.</summary>
public sealed class ServerTrackingTests : WebServerTest
{
    private const string Topic = "mods";

    private readonly ModeratorsOnly _authorizer = new();
    private HubApp _app = null!;
    private SignalRClient _ann = null!;

    private string TrackedMeta => Assert.Single(_app.Tracker.GetByKey(Topic, "ann")).Meta.ToString();

    public override async Task InitializeAsync()
    {
        // A recheck fails if it takes too long. The fake clock prevents that timeout.
        _app = DisposeAfterTest(
            await HubApp.StartAsync(
                authorizer: _authorizer,
                add: services => services.AddSingleton<TimeProvider>(new FakeTimeProvider()),
                map: app =>
                {
                    HubApp.SignInByQuery(app);
                    app.MapHub<AuditHub>("/audit");
                }
            )
        );
        _ann = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(_app.Url, "/audit?user=ann")));
        await _ann.CallAsync("EnablePresenceNotices");
    }

    [Fact]
    public async Task A_client_can_neither_change_the_presence_nor_read_through_it()
    {
        _authorizer.ClientsMayJoin = true;

        await _ann.AssertRejectedAsync("The server tracks", "Update", Topic, new { ip = "forged" });
        await _ann.AssertRejectedAsync("The server tracks", "Join", Topic, null, new { ip = "forged" });
        await _ann.AssertRejectedAsync("The server tracks", "Leave", Topic);
        await _ann.AssertRejectedAsync("Moderators only", "Join", Topic, null, null);
        foreach (var method in (string[])["Watch", "WatchCount", "List", "ListenToTopic"])
            await _ann.AssertRejectedAsync("Moderators only", method, Topic);

        Assert.Equal("""{"ip":"real"}""", TrackedMeta);
    }

    [Fact]
    public async Task The_authorizer_can_allow_the_server_to_track_a_user_who_may_not_join()
    {
        var other = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri($"{_app.Hub}?user=ann")));

        await other.AssertRejectedAsync("Moderators only", "Join", Topic, null, null);
        await _ann.CallAsync("Move");

        Assert.Equal("""{"ip":"moved"}""", TrackedMeta);
    }

    [Fact]
    public async Task A_moderator_stays_tracked_after_watching_leaving_and_losing_the_right_to_read()
    {
        _authorizer.IsModerator = true;
        await _ann.CallAsync("Watch", Topic);
        Assert.Equal(["ann"], (await _ann.NextAsync()).Keys);
        await _ann.CallAsync("Leave", Topic);
        Assert.Equal("""{"ip":"real"}""", TrackedMeta);

        using var bob = await RawHubSocket.ConnectAsync(new Uri(_app.Url, "/audit?user=bob"));
        await bob.InvokeAsync("EnablePresenceNotices");
        await bob.InvokeAsync("Join", Topic, null, null);
        Assert.Equal(["ann", "bob"], (await bob.ReadAsync()).Keys);
        _authorizer.IsModerator = false;
        await _app.Tracker.ReauthorizeAsync("bob");

        Assert.Equal("presence_ended", (await bob.ReadAsync()).Name);
        Assert.Equal(["ann", "bob"], _app.Tracker.List(Topic).Keys);
    }

    [Fact]
    public async Task A_tracked_client_can_send_to_the_topic_only_if_it_may_join()
    {
        await _ann.AssertRejectedAsync("Join the topic", "SendToTopic", Topic, "typing", true);

        _authorizer.ClientsMayJoin = true;
        await _ann.CallAsync("SendToTopic", Topic, "typing", true);
    }

    [Fact]
    public async Task Being_tracked_does_not_preserve_the_right_to_listen_from_an_earlier_join()
    {
        _authorizer.ClientsMayJoin = true;
        await _ann.CallAsync("TrackPresence", Room, null, null);
        await _ann.CallAsync("Audit", Room);

        _authorizer.ClientsMayJoin = false;
        await _app.Tracker.ReauthorizeAndWaitAsync("ann");

        await _ann.AssertRejectedAsync("Moderators only", "ListenToTopic", Room);
    }

    internal sealed class AuditHub : PresenceHub
    {
        private readonly HubPresence _presence;

        public AuditHub(HubPresence presence)
            : base(presence) => _presence = presence;

        public override Task OnConnectedAsync() => _presence.TrackAsync(Context, Topic, null, new { ip = "real" });

        public Task<string> Audit(string topic) => _presence.TrackAsync(Context, topic);

        public Task<string> Move() => _presence.UpdateAsync(Context, Topic, new { ip = "moved" });
    }

    private sealed class ModeratorsOnly : OpenAuthorizer
    {
        public bool ClientsMayJoin { get; set; }

        public bool IsModerator { get; set; }

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => Allow(caller.IsServerTracking || ClientsMayJoin);

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            Allow(IsModerator);

        private static ValueTask<PresenceAccess> Allow(bool isAllowed) =>
            new(isAllowed ? PresenceAccess.Allowed : PresenceAccess.Refused("Moderators only."));
    }
}
