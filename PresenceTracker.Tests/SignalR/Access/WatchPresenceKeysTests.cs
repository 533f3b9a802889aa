using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>The hub method <c>WatchPresenceKeys</c>. Ann, Bob and Cat are online.</summary>
public sealed class WatchPresenceKeysTests : WebServerTest
{
    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();
    private readonly KeyAuthorizer _authorizer = new();
    private readonly FakeTimeProvider _time = new();
    private HubApp _app = null!;
    private HubConnection _connection = null!;

    public override async Task InitializeAsync()
    {
        _app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                authorizer: _authorizer,
                add: services => services.AddSingleton<TimeProvider>(_time),
                map: app =>
                {
                    HubApp.SignInByQuery(app);
                    app.MapHub<FilteringHub>("/filtering");
                }
            )
        );
        foreach (var key in (string[])["ann", "bob", "cat"])
            await _app.Tracker.TrackAsync(Room, key, Owner.Connection(key));

        _connection = DisposeAfterTest(InMemoryServers.ConnectionBuilder().WithUrl(new Uri(_app.Hub, "?user=viewer")).Build());
        _connection.On<string[]>("keys_state", keys => Record("online", keys));
        _connection.On<Dictionary<string, JsonElement>>("presence_keys_rejected", notices => Record("rejected", notices.Keys));
        await _connection.StartAsync().InTime();

        void Record(string name, IEnumerable<string> keys) => _events.Writer.TryWrite(string.Join(' ', keys.Order().Prepend(name)));
    }

    [Fact]
    public async Task Reauthorizing_removes_and_restores_single_keys_without_a_call_of_the_client()
    {
        await WatchAsync(["ann", "bob"], offset: 0, total: 3);
        await WatchAsync(["cat"], offset: 2, total: 3);
        await ExpectAsync("online ann bob cat");

        await ReauthorizeAsync(keys => !keys.Contains("ann"));
        await ExpectAsync("rejected ann", "online bob cat");
        await ReauthorizeAsync(_ => false);
        await ExpectAsync("rejected ann bob cat", "online");
        await ReauthorizeAsync(_ => true);
        await ExpectAsync("rejected", "online ann bob cat");
    }

    [Fact]
    public async Task A_reserved_key_is_rejected_and_the_others_are_served()
    {
        await WatchAsync(["ann", PresenceBan.KeyPrefix + "bob"], offset: 0, total: 2);

        await ExpectAsync($"rejected {PresenceBan.KeyPrefix}bob", "online ann");
    }

    [Fact]
    public async Task Bisecting_does_not_bypass_a_rule_about_the_whole_list()
    {
        _authorizer.Allows = keys => keys.Count <= 2;

        Assert.Equal("Forbidden", await RejectionAsync(["ann", "bob", "cat"], offset: 0, total: 3));
    }

    [Fact]
    public async Task Invalid_parts_are_rejected_and_do_not_affect_the_upload()
    {
        await WatchAsync(["ann"], offset: 0, total: 2);

        Assert.Equal("InvalidRequest", await RejectionAsync(["bob"], offset: 2, total: 2));
        Assert.Equal("InvalidRequest", await RejectionAsync(["bob"], offset: 1, total: 3));
        Assert.Equal("InvalidRequest", await RejectionAsync(["bob", "cat"], offset: 1, total: 2));
        Assert.Equal("InvalidRequest", await RejectionAsync([null], offset: 1, total: 2));
        Assert.Equal("InvalidRequest", await RejectionAsync([], offset: 0, total: -1));
        Assert.Equal("LimitExceeded", await RejectionAsync(["bob"], offset: 0, total: int.MaxValue));

        await WatchAsync(["cat"], offset: 1, total: 2);
        await ExpectAsync("online ann cat");
    }

    [Fact]
    public async Task Rejected_lists_cause_a_limited_number_of_authorizer_calls()
    {
        var calls = 0;
        _authorizer.Allows = _ =>
        {
            calls++;
            return false;
        };

        for (var retry = 0; retry < 10; retry++)
            await WatchAsync(Keys("a"), offset: 0, total: 1000);
        foreach (var prefix in (string[])["b", "c", "d", "e"])
            await WatchAsync(Keys(prefix), offset: 0, total: 1000);

        // The three bursts, and one check of each whole list.
        Assert.InRange(calls, 5000, 4000 + 1000 + 200 + 14);
    }

    [Fact]
    public async Task The_server_finishes_a_search_that_was_rate_limited()
    {
        _authorizer.Allows = keys => keys.All(key => key == "ann");
        foreach (var prefix in (string[])["a", "b", "c"])
            await WatchAsync(Keys(prefix), offset: 0, total: 1000);
        await WatchAsync(["bob", "ann"], offset: 0, total: 2);
        while (await _events.Reader.ReadAsync().AsTask().InTime() != "rejected ann bob") { }
        await ExpectAsync("online");

        _time.Advance(TimeSpan.FromSeconds(1));

        await ExpectAsync("rejected bob", "online ann");
    }

    [Fact]
    public async Task A_hub_that_overrides_SubscribeKeys_is_not_bypassed()
    {
        var client = DisposeAfterTest(InMemoryServers.NewClient($"{new Uri(_app.Url, "/filtering")}"));
        client.Friends.Add("ann", "bob");

        client.Start();

        await Expect.UntilAsync(() => client.Friends.Status == PresenceSubscriptionStatus.Active, "the friends list");
        Assert.Equal(["bob"], client.Friends.Online);
    }

    private static string[] Keys(string prefix) => [.. Enumerable.Range(0, 1000).Select(number => $"{prefix}{number}")];

    private Task WatchAsync(string?[] keys, int offset, int total) =>
        _connection.InvokeAsync("WatchPresenceKeys", keys, offset, total).InTime();

    private async Task<string?> RejectionAsync(string?[] keys, int offset, int total) =>
        (await Assert.ThrowsAsync<HubException>(() => WatchAsync(keys, offset, total))).GetErrorCode();

    private async Task ReauthorizeAsync(Func<IReadOnlyCollection<string>, bool> allows)
    {
        _authorizer.Allows = allows;
        await _app.Tracker.ReauthorizeAsync("viewer");
    }

    private async Task ExpectAsync(params string[] events)
    {
        foreach (var expected in events)
            Assert.Equal(expected, await _events.Reader.ReadAsync().AsTask().InTime());
    }

    private sealed class KeyAuthorizer : OpenAuthorizer
    {
        public Func<IReadOnlyCollection<string>, bool> Allows { get; set; } = _ => true;

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => new(Allows(keys) ? PresenceAccess.Allowed : PresenceAccess.Refused("This profile is private."));
    }

    private sealed class FilteringHub(HubPresence presence) : PresenceHub(presence)
    {
        public override Task SubscribeKeys(IReadOnlyList<string> keys) => base.SubscribeKeys([.. keys.Where(key => key != "ann")]);
    }
}
