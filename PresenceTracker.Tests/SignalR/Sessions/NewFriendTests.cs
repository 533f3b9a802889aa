using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>Bob watches users who are not his friends yet. The clock stands still until the budget for their checks has run out.</summary>
public sealed class NewFriendTests : SessionTest
{
    public override async Task InitializeAsync()
    {
        await StartAsync(options => options.CallsPerSecond = 1_000_000);
        Database.Topics[A] = (PresenceAccess.PublishOnly, PresenceAccess.WatchedKeysOnly);
        Database.Friends = [];
    }

    [Theory]
    [InlineData(100, true, false)]
    [InlineData(1000, true, false)]
    [InlineData(1000, true, true)]
    [InlineData(1000, false, false)]
    [InlineData(1000, false, true)]
    public async Task Ten_friends_who_are_accepted_in_quick_succession_all_appear(int strangers, bool isView, bool hasNewTokens)
    {
        var keys = Keys("user", strangers);
        string[] friends = [.. keys.Chunk(strangers / 10).Select(group => group[^1])];
        foreach (var friend in friends)
            await Tracker.TrackAsync(A, friend, Owner.Connection(friend));
        await using var bob = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(new Uri(App.Hub, $"?access_token={TestTokens.For("bob")}"))
            .Build();
        var shown = "";
        bob.On<JsonElement>("keys_state", state => shown = $"{state}");
        bob.On<string, JsonElement>("presence_view", (_, frame) => shown = $"{frame}");
        await bob.StartAsync().InTime();
        await (
            isView
                ? bob.InvokeAsync("WatchPresenceView", "v", new { topic = A, keys })
                : bob.InvokeAsync("WatchPresenceKeys", keys, 0, strangers)
        ).InTime();

        foreach (var friend in friends)
        {
            Database.Friends = [.. Database.Friends, friend];
            await (
                hasNewTokens ? bob.InvokeAsync("RenewPresenceToken", TestTokens.For("bob")) : Tracker.ReauthorizeAndWaitAsync("bob")
            ).InTime();
        }

        // Each step refills the budget for a whole list, and all of them together stay far below the timeout of a check.
        await Expect.UntilAsync(
            () =>
            {
                Time.Advance(TimeSpan.FromMicroseconds(100));
                return friends.All(friend => shown.Contains($"\"{friend}\"", StringComparison.Ordinal));
            },
            "all friends"
        );
    }

    [Fact]
    public async Task A_view_that_opens_when_the_budget_has_run_out_shows_its_friends_later()
    {
        Database.Friends = ["d999"];
        await Tracker.TrackAsync(A, "d999", Owner.Connection("friend"));
        var bob = await ConnectAsync(ClientProtocol.Hub, "bob");

        foreach (var view in (string[])["a", "b", "c", "d"])
            await bob.SucceedsAsync(bob.CallAsync(view, "WatchPresenceView", new { topic = A, keys = Keys(view, 1000) }));
        bob.AssertNoFrameHas("d999");
        Time.Advance(TimeSpan.FromSeconds(1));

        await bob.UntilAsync("\"d999\"");
    }

    private static string[] Keys(string prefix, int count) => [.. Enumerable.Range(0, count).Select(number => $"{prefix}{number:D3}")];
}
