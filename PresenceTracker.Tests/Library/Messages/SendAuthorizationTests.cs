using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.Library.Messages;

/// <summary>The application's authorizer decides who can send messages, on every endpoint.</summary>
public sealed class SendAuthorizationTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task The_authorizer_controls_sending_through_the_hub_the_socket_and_HTTP()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.AddSingleton<IPresenceAuthorizer, HostOrBellAuthorizer>()
        );
        await using var messages = await app.Tracker.SubscribeMessagesAsync(Room);
        await using var ann = await SignalRClient.ConnectAsync(app);
        await ann.JoinAsync(Room, "ann");
        var rejected = await Assert.ThrowsAsync<HubException>(() => ann.CallAsync("SendToTopic", Room, "new_msg", 1));
        Assert.Contains("ann may only ring", rejected.Message, StringComparison.Ordinal);
        await ann.CallAsync("SendToTopic", Room, "bell", 1);

        using var socket = await SocketClient.ConnectAsync(app.Url);
        await socket.SendAsync($$"""["1","1","{{Room}}","phx_join",{"key":"host"}]""");
        await socket.SendAsync($$"""["1","2","{{Room}}","new_msg",2]""");
        await socket.SendAsync($$"""["2","3","room:2","phx_join",{}]""");
        await socket.SendAsync("""["2","4","room:2","new_msg",0]""");
        var replies = await socket.ReadRepliesAsync(4);
        Assert.Contains("\"ok\"", replies[1], StringComparison.Ordinal);
        Assert.Contains("nobody may only ring", replies[3], StringComparison.Ordinal);

        using var http = new HttpClient(InMemoryServers.HandlerFor(app.Url)) { BaseAddress = app.Url };
        Assert.Equal("nobody may only ring", await RejectionDetailAsync("new_msg"));
        Assert.Equal("Setting the query parameter 'sender' requires the API key.", await RejectionDetailAsync("bell&sender=host"));
        using var sent = await PostAsync("bell");
        Assert.Equal(HttpStatusCode.NoContent, sent.StatusCode);

        Assert.Equal(
            [("bell", 1, "ann"), ("new_msg", 2, "host"), ("bell", 3, null)],
            (await messages.TakeAsync(3)).Select(message => (message.Name, message.As<int>(), message.Sender))
        );

        Task<HttpResponseMessage> PostAsync(string name) =>
            http.PostAsync($"/api/topics/{Room}/messages?name={name}", new StringContent("3"));

        async Task<string?> RejectionDetailAsync(string name)
        {
            using var answer = await PostAsync(name);
            return (string?)(await Problem.AssertAsync(answer, HttpStatusCode.Forbidden))["detail"];
        }
    }

    /// <summary>Lets the key "host" send any message, and other callers only "bell".</summary>
    private sealed class HostOrBellAuthorizer : IPresenceAuthorizer
    {
        public ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => new(PresenceAccess.Allowed);

        public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(PresenceAccess.Allowed);

        public ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => new(PresenceAccess.Allowed);

        public ValueTask<PresenceAccess> MaySendAsync(
            PresenceCaller caller,
            string topic,
            string? key,
            string name,
            CancellationToken cancellationToken
        ) => new(key == "host" || name == "bell" ? PresenceAccess.Allowed : PresenceAccess.Refused($"{key ?? "nobody"} may only ring"));
    }
}
