using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Calls;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>No hub call runs with the claims of an outdated token, with or without SignalR's private field for the user.</summary>
public sealed class ContextUserTests : WebServerTest
{
    private readonly ConcurrentQueue<(string? Role, HubCallerContext Context)> _calls = [];
    private readonly RecordingLoggerProvider _log = new("Microsoft.AspNetCore.SignalR");
    private volatile string _token = Token("staff", hours: 1);
    private volatile Task _watchGate = Task.CompletedTask;
    private HubApp _app = null!;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_joined_client_renews_its_token_in_place_or_else_by_reconnecting(bool hasField)
    {
        var client = DisposeAfterTest(new PresenceHubClient(await BuildAsync(hasField, HttpTransportType.WebSockets)));
        var room = new PresenceRoom(client, Room);
        client.Start();
        await room.JoinAsync().InTime();

        _token = Token("guest", hours: 2);
        await client.RenewTokenAsync().InTime();
        await room.UpdateAsync(new { away = true }).InTime();

        var (first, last) = (_calls.First(), _calls.Last());
        Assert.Equal(("staff", "guest"), (first.Role, last.Role));
        Assert.Equal(hasField, first.Context.ConnectionId == last.Context.ConnectionId);
        Assert.Equal(["ann"], _app.Tracker.List(Room).Keys);
    }

    [Theory]
    [InlineData("RenewPresenceToken")]
    [InlineData("renewpresencetoken")]
    public async Task A_renewed_token_stays_out_of_the_debug_log(string method)
    {
        var connection = await BuildAsync(hasField: true, HttpTransportType.WebSockets);
        await connection.StartAsync().InTime();
        var renewed = Token("guest", hours: 2);

        await connection.InvokeAsync(method, renewed).InTime();

        Assert.Equal("guest", await ListAsync(connection));
        Assert.Contains(_log.Entries, entry => entry.Text.Contains("[redacted]", StringComparison.Ordinal));
        Assert.DoesNotContain(_log.Entries, entry => entry.Text.Contains(renewed, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Without_the_field_a_request_with_other_claims_closes_the_connection_before_its_next_call()
    {
        var connection = await BuildAsync(hasField: false, HttpTransportType.WebSockets);
        var closed = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        connection.Closed += error => Task.FromResult(closed.TrySetResult(error));
        await connection.StartAsync().InTime();
        await ListAsync(connection);

        ReceiveRequestAs("guest");

        Assert.NotNull(await Record.ExceptionAsync(() => ListAsync(connection)));
        Assert.Contains("claims have changed", (await closed.Task.InTime())!.Message, StringComparison.Ordinal);
        Assert.Single(_calls);
    }

    [Fact]
    public async Task Without_the_field_polls_with_the_same_claims_keep_the_connection()
    {
        var connection = await BuildAsync(hasField: false, HttpTransportType.LongPolling);
        await connection.StartAsync().InTime();

        for (var poll = 0; poll < 3; poll++)
            Assert.Equal("staff", await ListAsync(connection));
    }

    [Fact]
    public async Task An_authentication_refresh_applies_if_its_token_is_the_newest_also_during_a_drain()
    {
        var connection = await BuildAsync(hasField: true, HttpTransportType.WebSockets);
        await connection.StartAsync().InTime();
        await connection.InvokeAsync("RenewPresenceToken", Token("guest", hours: 3)).InTime();
        Assert.Equal("guest", await ListAsync(connection));
        var connectionToken = $"{_calls.Single().Context.GetHttpContext()!.Request.Query["id"]}";

        await RefreshAsync(Token("staff", hours: 2));
        Assert.Equal("guest", await ListAsync(connection));

        _app.Services.GetRequiredService<ConnectionGate>().StopAdmitting();
        await RefreshAsync(Token("admin", hours: 4));
        Assert.Equal("admin", await ListAsync(connection));

        async Task RefreshAsync(string token)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"/refreshing/refresh?access_token={token}");
            request.Headers.Add("X-SignalR-Connection-Token", connectionToken);
            using var response = await _app.Http.SendAsync(request);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }
    }

    [Fact]
    public async Task A_call_that_has_waited_for_an_earlier_one_gets_the_latest_claims()
    {
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _watchGate = gate.Task;
        var connection = await BuildAsync(hasField: true, HttpTransportType.WebSockets, options => options.AllowConcurrentHubCode = true);
        await connection.StartAsync().InTime();
        await connection.InvokeAsync("EnableConcurrentPresenceCalls").InTime();
        await connection.SendAsync("Watch", "slow").InTime();
        await connection.SendAsync("Leave", "slow").InTime();
        await connection.InvokeAsync("Join", Room, "ann", null).InTime();
        var started = _calls.Count;

        ReceiveRequestAs("guest");
        gate.SetResult();

        await Expect.UntilAsync(() => _calls.Count > started, "the waiting call to start");
        Assert.Equal("guest", _calls.Last().Role);
    }

    [Fact]
    public async Task A_claim_that_hub_code_adds_after_an_authentication_refresh_survives_a_later_request()
    {
        var connection = await BuildAsync(hasField: true, HttpTransportType.WebSockets, options => options.RenewTokensInPlace = false);
        await connection.StartAsync().InTime();
        await ListAsync(connection);
        var context = _calls.Single().Context;

        // A refresh replaces both of SignalR's copies of the user.
        Assert.True(SignalRInternals.Current.TrySetUser(context, ReceiveRequestAs("guest")));
        await ListAsync(connection);
        _calls.Last().Context.User!.Identities.First().AddClaim(new Claim("muted", "true"));
        ReceiveRequestAs("guest");
        await ListAsync(connection);

        Assert.True(_calls.Last().Context.User!.HasClaim("muted", "true"));
    }

    private static string Token(string role, int hours) => TestTokens.For("ann", DateTimeOffset.UtcNow.AddHours(hours), role);

    // SignalR does this for each poll and stateful reconnect.
    private ClaimsPrincipal ReceiveRequestAs(string role) =>
        _calls.Last().Context.Features.Get<IConnectionUserFeature>()!.User = new(
            new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, "ann"), new Claim(ClaimTypes.Role, role)], "token")
        );

    /// <returns>The role that the hub's filter saw.</returns>
    private async Task<string?> ListAsync(HubConnection connection)
    {
        await connection.InvokeAsync("List", Room).InTime();
        return _calls.Last().Role;
    }

    private async Task<HubConnection> BuildAsync(bool hasField, HttpTransportType transport, Action<PresenceHubOptions>? configure = null)
    {
        var filter = new DelegateHubFilter(
            async (call, next) =>
            {
                _calls.Enqueue((call.Context.User!.FindFirstValue(ClaimTypes.Role), call.Context));
                if (call.HubMethodName == "Watch")
                    await _watchGate;
                return await next(call);
            }
        );
        _app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                add: services =>
                {
                    TestTokens.AddTo(services);
                    filter.AddTo(services);
                    services.AddLogging(logging => logging.AddProvider(_log).AddFilter<RecordingLoggerProvider>(null, LogLevel.Debug));
                    if (!hasField)
                        services.AddSingleton(SignalRInternals.Current with { User = null });
                },
                map: app => app.MapPresenceHub("/refreshing", options => options.EnableAuthenticationRefresh = true),
                configure: configure ?? (options => options.RenewTokensInPlace = true)
            )
        );
        return DisposeAfterTest(
            InMemoryServers
                .ConnectionBuilder()
                .WithUrl(new Uri(_app.Url, "/refreshing"), transport, http =>
                    http.AccessTokenProvider = () => Task.FromResult<string?>(_token)
                )
                .Build()
        );
    }
}
