using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Errors;

namespace PresenceTracker.Tests.SignalR.Errors;

public sealed class ErrorCodeTests
{
    [Fact]
    public void Codes_and_their_HTTP_statuses_never_change() =>
        Assert.Equal(
            "InvalidRequest=400 InvalidMeta=400 InvalidPayload=400 LimitExceeded=400 TooLarge=413 Unauthenticated=401 TokenExpired=401 "
                + "Forbidden=403 Banned=403 ReservedName=403 Disconnected=403 NotFound=404 NotJoined=409 AlreadyJoined=409 RateLimited=429 "
                + "SlowConsumer=503 Overloaded=503 Unavailable=503 Timeout=503 InternalError=500 Replaced=409 Superseded=409",
            string.Join(' ', Enum.GetValues<PresenceErrorCode>().Select(code => $"{code}={new Refusal(code, "").Status}"))
        );

    [Fact]
    public async Task The_code_of_an_authorizer_arrives_on_the_hub_the_socket_and_HTTP()
    {
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new RefusesWithTopicAsCode());
        await using var hub = await SignalRClient.ConnectAsync(app);
        using var socket = await SocketClient.ConnectAsync(app.Url);

        foreach (var code in Enum.GetValues<PresenceErrorCode>())
        {
            Assert.EndsWith(
                $"on the server. {code}HubException: no",
                await hub.GetRejectionAsync("Watch", $"{code}"),
                StringComparison.Ordinal
            );
            await socket.AssertRejectedAsync($"{code}", "phx_join", "{}", "no", $"{code}");

            using var response = await app.Http.GetAsync(HostNode.PathOf($"{code}", "presences"));
            var problem = (await response.Content.ReadFromJsonAsync<JsonObject>())!;
            Assert.Equal("application/problem+json", response.Content.Headers.ContentType?.MediaType);
            Assert.Equal(($"{code}", "no"), ((string?)problem["code"], (string?)problem["detail"]));
            Assert.Equal(new Refusal(code, "").Status, (int)response.StatusCode);
            Assert.Equal(response.StatusCode == HttpStatusCode.Unauthorized, response.Headers.WwwAuthenticate.Count > 0);
        }
    }

    [Fact]
    public async Task Hub_refusals_have_their_code()
    {
        await using var app = await HubApp.StartInMemoryAsync(configure: options => (options.TopicsMax, options.KeysMax) = (2, 1));
        await app.Tracker.BanAsync("bob", TimeSpan.FromMinutes(1));
        await using var hub = await SignalRClient.ConnectAsync(app);
        await hub.JoinAsync("a", "ann");

        await hub.AssertRejectedAsync(
            "UnauthenticatedHubException: The argument 'key' is null: give one, or sign in",
            "Join",
            "b",
            null,
            null
        );
        await hub.AssertRejectedAsync("BannedHubException: banned ", "Join", "b", "bob", null);
        await hub.AssertRejectedAsync("NotJoinedHubException: This connection has not joined b", "Leave", "b");
        await hub.AssertRejectedAsync("AlreadyJoinedHubException: ", "Join", "a", "eve", null);
        await hub.AssertRejectedAsync("ReservedNameHubException: ", "Watch", Tracker.BansTopic);
        await hub.AssertRejectedAsync("ReservedNameHubException: ", "IsOnline", new[] { "banned:bob" } as object);
        await hub.AssertRejectedAsync("InvalidRequestHubException: ", "Join", "", "ann", null);
        await hub.AssertRejectedAsync("InvalidRequestHubException: ", "Join", null, "ann", null);
        await hub.AssertRejectedAsync("InvalidMetaHubException: ", "Update", "a", 1);
        await hub.AssertRejectedAsync("TooLargeHubException: ", "Join", "b", "ann", new { text = new string('x', 5000) });
        await hub.AssertRejectedAsync("ForbiddenHubException: ", "SendToTopic", "b", "hello", 1);
        await hub.AssertRejectedAsync("LimitExceededHubException: ", "IsOnline", new[] { "x", "y" } as object);
    }

    [Fact]
    public void Each_code_is_in_the_name_of_its_hub_exception() =>
        Assert.All(Enum.GetValues<PresenceErrorCode>(), code =>
            Assert.Equal($"{code}HubException", CodedHubExceptions.Create(code, "").GetType().Name)
        );

    private sealed class RefusesWithTopicAsCode : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(PresenceAccess.Refused("no", Enum.Parse<PresenceErrorCode>(topic)));
    }
}
