using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Fields that the authorizer stamps on a meta override the client's values on every transport.</summary>
public sealed class StampedMetaTests
{
    [Fact]
    public async Task Each_meta_is_stamped_once_on_the_node_that_receives_it()
    {
        StampingAuthorizer here = new(),
            there = new();
        await using var first = await HubApp.StartInMemoryAsync(authorizer: here);
        await using var second = await HubApp.StartInMemoryAsync(first: first, authorizer: there);
        await using var ann = await SignalRClient.ConnectAsync(first);
        using var bob = await SocketClient.ConnectAsync(first.Url);

        await ann.JoinAsync("hub", "ann", new { role = "guest", device = "phone" });
        await bob.SendAsync("""["1","1","socket","phx_join",{"key":"bob","meta":{"role":"host"}}]""");
        using var put = await first.Http.PutAsJsonAsync("/api/topics/http/presences/carl?lease=1m", new { role = "host" });
        using var post = await first.Http.PostAsync("/api/presences?lease=1m", new StringContent("""{"topic":"http","key":"ann"}"""));
        await WaitForMetasAsync("hub", """{"role":"host","device":"phone"}""");
        await WaitForMetasAsync("socket", """{"role":"guest"}""");
        await WaitForMetasAsync("http", """{"role":"host"}""", """{"role":"guest"}""");
        Assert.Equal((4, 0), (here.Stamps, there.Stamps));

        // An update replaces the client's fields and is stamped again.
        await ann.CallAsync("Update", "hub", new { device = "computer" });
        await WaitForMetasAsync("hub", """{"device":"computer","role":"host"}""");
        Assert.Equal((5, 0), (here.Stamps, there.Stamps));

        Task WaitForMetasAsync(string topic, params string[] metas) =>
            Expect.UntilAsync(
                () =>
                    second
                        .Tracker.List(topic)
                        .OrderBy(presence => presence.Key)
                        .Select(presence => presence.Meta.ToString())
                        .SequenceEqual(metas),
                string.Join(", ", metas),
                () => string.Join(", ", second.Tracker.List(topic).Select(presence => $"{presence.Key} {presence.Meta}"))
            );
    }

    [Fact]
    public async Task A_rejection_during_stamping_returns_the_reason_and_tracks_nothing()
    {
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new StampingAuthorizer());
        await using var client = await SignalRClient.ConnectAsync(app);

        await client.AssertRejectedAsync("unknown user", "Join", "room", "nobody", null);
        using var put = await app.Http.PutAsJsonAsync("/api/topics/room/presences/nobody?lease=1m", new { });
        Assert.Equal(HttpStatusCode.Forbidden, put.StatusCode);
        using var post = await app.Http.PostAsync(
            "/api/presences?lease=1m",
            new StringContent("""{"topic":"room","key":"nobody"}""" + "\n" + """{"topic":"room","key":"bob"}""")
        );
        var outcome = await post.Content.ReadFromJsonAsync<JsonElement>();

        Assert.Equal((1, 1), (outcome.GetProperty("tracked").GetInt32(), outcome.GetProperty("failed").GetInt32()));
        Assert.Equal("unknown user", outcome.GetProperty("errors")[0].GetProperty("error").GetString());
        Assert.Equal(["bob"], app.Tracker.List("room").Keys);
    }

    [Fact]
    public async Task A_derived_hub_can_override_Join()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: app => app.MapHub<UppercaseKeyHub>("/loud"));
        await using var client = await SignalRClient.ConnectAsync(new Uri(app.Url, "/loud"));

        await client.CallAsync("Join", "room", "ann", null);

        Assert.Equal(["ANN"], app.Tracker.List("room").Keys);
    }

    /// <summary>Stamps the role "host" for ann and "guest" for other keys. Rejects the key "nobody".</summary>
    private sealed class StampingAuthorizer : OpenAuthorizer
    {
        private int _stamps;

        /// <summary>The number of calls to <see cref="StampMetaAsync"/>.</summary>
        public int Stamps => _stamps;

        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken cancellationToken
        )
        {
            Interlocked.Increment(ref _stamps);
            return key == "nobody"
                ? throw new PresenceRefusedException("unknown user")
                : new(meta.With(new { role = key == "ann" ? "host" : "guest" }));
        }
    }

    private sealed class UppercaseKeyHub(HubPresence presence) : PresenceHub(presence)
    {
        public override Task<string> Join(string topic, string? key, JsonElement? meta) => base.Join(topic, key?.ToUpperInvariant(), meta);
    }
}
