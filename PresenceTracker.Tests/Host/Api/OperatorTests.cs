using System.Net.Http.Headers;

namespace PresenceTracker.Tests.Host.Api;

/// <summary>An operator finds and ends stale presences through any node.</summary>
public sealed class OperatorTests : WebServerTest
{
    private HostNode _a = null!;
    private HostNode _b = null!;

    public override async Task InitializeAsync()
    {
        _a = DisposeAfterTest(await HostNode.StartAsync("--api-key", "secret"));
        _b = DisposeAfterTest(await HostNode.StartAsync("--api-key", "secret", "--seeds", _a.Tracker.Self.Address));
        _b.Http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", "secret");
    }

    [Fact]
    public async Task A_stale_presence_is_found_with_its_owner_and_node_and_can_be_ended()
    {
        await _a.Tracker.TrackAsync(Room, "ghost", Owner.Connection("c1"), new { device = "phone" });
        await _a.Tracker.TrackAsync(Room, "ghost", Owner.Connection("c2"));
        await _a.Tracker.TrackAsync("room:2", "ghost", Owner.Lease(TimeSpan.FromHours(1), "shop"));
        await _a.Tracker.TrackAsync(Room, "ben", Owner.Connection("c3"));
        await Expect.UntilAsync(() => _b.Tracker.Topics().Sum(topic => topic.MetaCount) == 4, "all to be listed");

        var found = await _b.GetAsync("/api/presences?key=ghost");
        Assert.Equal(3, (int)found["count"]!);
        var first = found["presences"]![0]!;
        Assert.Equal(
            (Room, "ghost", "connection:c1", _a.Tracker.Self.Address, "phone"),
            (
                (string)first["topic"]!,
                (string)first["key"]!,
                (string)first["owner"]!,
                (string)first["node"]!,
                (string)first["meta"]!["device"]!
            )
        );

        Assert.Equal(1, await EndAsync($"?topic={Room}&key=ghost&owner=connection:c1"));
        Assert.Equal(1, await EndAsync($"?topic={Room}&key=ghost&reason=not+there"));
        Assert.Equal(1, (int)(await _b.GetAsync("/api/presences?owner=lease:shop"))["count"]!);
        Assert.Equal(1, await EndAsync("?owner=shop"));
        Assert.Equal(0, await EndAsync("?key=ghost"));

        await Expect.UntilAsync(() => _b.Tracker.Topics() is [{ MetaCount: 1 }], "ben alone to be listed");
    }

    [Fact]
    public async Task Finding_and_ending_presences_requires_the_API_key()
    {
        await _a.Tracker.TrackAsync(Room, "ann", Owner.Connection("c1"));

        await Problem.AssertAsync(await _a.Http.GetAsync("/api/presences?key=ann"), HttpStatusCode.Unauthorized);
        await Problem.AssertAsync(await _a.Http.DeleteAsync("/api/presences?key=ann"), HttpStatusCode.Unauthorized);
        await Problem.AssertAsync(await _a.Http.DeleteAsync("/rooms/data/presences?key=ann"), HttpStatusCode.Unauthorized);

        Assert.True(_a.Tracker.IsOnline("ann"));
    }

    [Fact]
    public async Task Nodes_report_their_memory_use_to_each_other() =>
        await Expect.UntilAsync(
            () => _b.Tracker.Nodes is [{ MemoryBytes: > 1_000_000 }, { MemoryBytes: > 1_000_000 }],
            "the memory use of both nodes"
        );

    private async Task<int> EndAsync(string query)
    {
        using var answer = await _b.Http.DeleteAsync("/api/presences" + query);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        return (int)(await answer.Content.ReadFromJsonAsync<JsonObject>())!["ended"]!;
    }
}
