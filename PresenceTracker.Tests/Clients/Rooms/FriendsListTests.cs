using System.Threading.Channels;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>The friends list of the .NET client, against a real hub.</summary>
public sealed class FriendsListTests : HubTest
{
    private const int KeysMax = 3;

    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));

    private readonly Channel<(string Key, bool IsOnline)> _changes = Channel.CreateUnbounded<(string, bool)>();
    private HubConnection _connection = null!;
    private PresenceHubClient _client = null!;

    private readonly KeyAuthorizer _authorizer;

    public FriendsListTests()
        : this(new KeyAuthorizer()) { }

    private FriendsListTests(KeyAuthorizer authorizer)
        : base(map: HubApp.SignInByQuery, configure: options => options.KeysMax = KeysMax, authorizer: authorizer) =>
        _authorizer = authorizer;

    private FriendsList Friends => _client.Friends;

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        _connection = InMemoryServers.ConnectionBuilder().WithUrl(new Uri(App.Hub, "?user=viewer")).Build();
        _client = DisposeAfterTest(new PresenceHubClient(_connection));
        Friends.Changed += (key, isOnline) => _changes.Writer.TryWrite((key, isOnline));
        _client.Start();
    }

    [Fact]
    public async Task Online_friends_are_reported_and_a_reconnect_reports_only_the_differences()
    {
        await App.Tracker.TrackAsync("room:1", "ann", Lease);
        Friends.Add("ann", "bob");
        Assert.Equal(("ann", true), await NextAsync());
        await App.Tracker.TrackAsync("room:2", "bob", Lease);
        Assert.Equal(("bob", true), await NextAsync());

        await _connection.StopAsync();
        await App.Tracker.UntrackAsync("room:1", "ann", Lease);

        Assert.Equal(("ann", false), await NextAsync());
        Assert.Equal(["bob"], Friends.Online);
    }

    [Fact]
    public async Task A_removed_friend_raises_no_more_events()
    {
        Friends.Add("ann", "bob");
        await App.Tracker.TrackAsync("room:1", "ann", Lease);
        Assert.Equal(("ann", true), await NextAsync());

        Friends.Remove("ann");

        Assert.Empty(Friends.Online);
        await App.Tracker.UntrackAsync("room:1", "ann", Lease);
        await App.Tracker.TrackAsync("room:1", "bob", Lease);
        Assert.Equal(("bob", true), await NextAsync());
    }

    [Fact]
    public async Task A_list_over_the_limit_is_rejected_and_works_once_it_is_shortened()
    {
        var rejections = Channel.CreateUnbounded<HubException>();
        Friends.Refused += error => rejections.Writer.TryWrite(error);
        await App.Tracker.TrackAsync("room:1", "ann", Lease);
        Friends.Add("ann", "bob", "carol", "dave");
        Assert.StartsWith(
            "Limit exceeded for keys of a connection: 4",
            (await rejections.Reader.ReadAsync().AsTask().InTime()).Message,
            StringComparison.Ordinal
        );

        Friends.Remove("dave");

        Assert.Equal(("ann", true), await NextAsync());
    }

    [Fact]
    public async Task A_rejected_key_does_not_affect_the_other_friends()
    {
        var rejections = Channel.CreateUnbounded<HubException>();
        Friends.Refused += error => rejections.Writer.TryWrite(error);
        await App.Tracker.TrackAsync("room:1", "ann", Lease);

        Friends.Add("admin", "ann");

        Assert.Equal("This profile is private.", (await rejections.Reader.ReadAsync().AsTask().InTime()).Message);
        Assert.Equal(("ann", true), await NextAsync());
    }

    [Fact]
    public async Task A_friend_who_becomes_forbidden_appears_offline_and_the_others_stay_up_to_date()
    {
        await App.Tracker.TrackAsync(Room, "ann", Lease);
        await App.Tracker.TrackAsync(Room, "cat", Lease);
        Friends.Add("ann", "cat");
        Assert.Equal([("ann", true), ("cat", true)], new[] { await NextAsync(), await NextAsync() });

        _authorizer.Forbidden = "ann";
        await App.Tracker.ReauthorizeAsync("viewer");

        Assert.Equal(("ann", false), await NextAsync());
        await Expect.UntilAsync(() => Friends.Rejected.SetEquals(["ann"]), "ann to be reported as rejected");
        await App.Tracker.UntrackAsync(Room, "cat", Lease);
        Assert.Equal(("cat", false), await NextAsync());

        _authorizer.Forbidden = "admin";
        Assert.Equal(("ann", true), await NextAsync());
    }

    [Fact]
    public async Task A_list_that_exceeds_one_SignalR_message_works_up_to_the_key_limit()
    {
        await using var app = await HubApp.StartInMemoryAsync();
        await using var client = InMemoryServers.NewClient($"{app.Hub}");
        var keys = Enumerable.Range(0, 1_000).Select(number => $"{number:D36}").ToList();
        await app.Tracker.TrackAsync(Room, keys[0], Lease);
        await app.Tracker.TrackAsync(Room, keys[^1], Lease);
        await client.StartAsync().InTime();

        keys.ForEach(key => client.Friends.Add(key));

        await Expect.UntilAsync(() => client.Friends.Online.SetEquals([keys[0], keys[^1]]), "the first and the last friend");
        Assert.Equal(keys.Count, (await client.Friends.LastSeenAsync(keys).InTime()).Count);
    }

    [Fact]
    public async Task An_invalid_key_throws_and_adds_nothing()
    {
        await App.Tracker.TrackAsync("room:1", "ann", Lease);
        foreach (var key in new[] { "", null!, "__proto__", new string('k', 257), "\ud800" })
        {
            Assert.ThrowsAny<ArgumentException>(() => Friends.Add("bob", key));
        }

        Friends.Add("ann");

        Assert.Equal(("ann", true), await NextAsync());
    }

    private Task<(string Key, bool IsOnline)> NextAsync() => _changes.Reader.ReadAsync().AsTask().InTime();

    private sealed class KeyAuthorizer : OpenAuthorizer
    {
        public string Forbidden { get; set; } = "admin";

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => new(keys.Contains(Forbidden) ? PresenceAccess.Refused("This profile is private.") : PresenceAccess.Allowed);
    }
}
