using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>The optional <c>phx_since</c> field, which holds the time of the join.</summary>
public sealed class SinceTests : HubTest
{
    private const string SinceQuery = "?since=true";

    [Fact]
    public async Task Only_clients_that_opt_in_receive_the_join_time_in_states_lists_and_diffs()
    {
        await using var ann = await SignalRClient.ConnectAsync(new Uri(App.Hub, SinceQuery));
        await using var bob = await SignalRClient.ConnectAsync(App);

        var state = await ann.JoinAndReadStateAsync(Room, "ann");
        var since = Assert.Single(App.Tracker.List(Room)).SinceUnixSeconds;
        Assert.NotEqual(0, since);
        Assert.Equal(since, SinceOfAnn(state.Data));
        Assert.Null(SinceOfAnn((await bob.JoinAndReadStateAsync(Room, "bob")).Data));
        await ann.NextDiffAsync();

        await ann.CallAsync("Update", Room, new { away = true });
        Assert.Equal(since, SinceOfAnn((await ann.NextDiffAsync()).Data.GetProperty("joins")));
        Assert.Null(SinceOfAnn((await bob.NextDiffAsync()).Data.GetProperty("joins")));
        Assert.Equal(since, SinceOfAnn(await ann.CallAsync("List", Room)));
        Assert.Equal(since, SinceOfAnn(await App.Http.GetFromJsonAsync<JsonElement>($"/api/topics/{Room}/presences{SinceQuery}")));
    }

    [Fact]
    public async Task An_application_hub_does_not_reveal_the_addresses_of_nodes()
    {
        await using var ann = await SignalRClient.ConnectAsync(new Uri(App.Hub, $"{SinceQuery}&nodes=true"));

        var state = await ann.JoinAndReadStateAsync(Room, "ann");

        Assert.NotNull(SinceOfAnn(state.Data));
        Assert.DoesNotContain("phx_node", state.Data.GetRawText(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_dotnet_client_exposes_the_join_time_as_a_DateTimeOffset()
    {
        await using var client = new PresenceHubClient(InMemoryServers.ConnectionBuilder().WithUrl(new Uri(App.Hub, SinceQuery)).Build());
        var room = new PresenceRoom(client, Room);
        var joined = new TaskCompletionSource<DateTimeOffset?>();
        room.Changed += changes => joined.TrySetResult(changes[0].Meta.Since);
        client.Start();

        await room.JoinAsync("ann").InTime();

        Assert.Equal(
            DateTimeOffset.FromUnixTimeSeconds(Assert.Single(App.Tracker.List(Room)).SinceUnixSeconds),
            await joined.Task.InTime()
        );
        Assert.Null(new ListedMeta("1", default).Since);
    }

    private static long? SinceOfAnn(JsonElement keys) =>
        keys.GetProperty("ann").GetProperty("metas")[0].TryGetProperty("phx_since", out var since) ? since.GetInt64() : null;
}
