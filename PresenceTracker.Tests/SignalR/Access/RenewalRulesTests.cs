using System.Security.Claims;
using Microsoft.AspNetCore.Authentication.JwtBearer;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.IdentityModel.Tokens;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A client's next token meets the application's rules for a new connection.</summary>
public sealed class RenewalRulesTests : WebServerTest
{
    private readonly ConcurrentQueue<object?> _filteredArguments = [];
    private volatile string _token = Token("staff");
    private PresenceHubClient _client = null!;

    [Fact]
    public async Task Middleware_rejects_the_next_token_of_a_suspended_user()
    {
        await ConnectAsync(inPlace: false);

        await RenewAsync("suspended");

        Assert.NotEqual(PresenceConnectionStatus.Connected, _client.Status);
        await Expect.UntilAsync(() => _client.Error is HttpRequestException { StatusCode: HttpStatusCode.Unauthorized }, "the rejection");
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public async Task A_message_can_be_sent_as_soon_as_a_renewal_has_completed(bool inPlace, int renewals)
    {
        await ConnectAsync(inPlace);
        var room = new PresenceRoom(_client, Room);
        await room.JoinAsync().InTime();

        await Task.WhenAny(Enumerable.Range(0, renewals).Select(_ => RenewAsync("staff")));

        Assert.Equal(PresenceConnectionStatus.Connected, _client.Status);
        await room.SendAsync("said").InTime();
    }

    [Fact]
    public async Task A_claim_from_middleware_applies_to_the_next_token()
    {
        await ConnectAsync(inPlace: false);

        await RenewAsync("staff");

        await JoinAsync("middleware");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Claims_that_the_scheme_reads_from_the_request_apply_to_the_next_token(bool inPlace)
    {
        await ConnectAsync(inPlace);

        await RenewAsync("staff");

        await JoinAsync("query");
        await JoinAsync("header");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_role_that_a_filter_checks_ends_with_its_token(bool inPlace)
    {
        await ConnectAsync(inPlace);

        await RenewAsync("guest");

        Assert.Equal("Denied.", (await Assert.ThrowsAsync<HubException>(() => JoinAsync(Room))).Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_filter_sees_no_token(bool inPlace)
    {
        await ConnectAsync(inPlace);

        await RenewAsync("staff");
        await JoinAsync(Room);

        Assert.Contains(Room, _filteredArguments);
        Assert.DoesNotContain(_token, JsonSerializer.Serialize(_filteredArguments), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_token_in_a_custom_parameter_of_the_first_request_does_not_stand_in_for_the_next()
    {
        await ConnectAsync(inPlace: true, $"&jwt={_token}");

        await RenewAsync("guest");

        Assert.Equal("Denied.", (await Assert.ThrowsAsync<HubException>(() => JoinAsync(Room))).Message);
    }

    private static string Token(string role) =>
        TestJwts.Hs256(
            JsonSerializer.Serialize(
                new
                {
                    sub = "ann",
                    role,
                    tenant = Room,
                    jti = Guid.NewGuid(),
                    exp = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds(),
                }
            )
        );

    private static void AddTenant(ClaimsPrincipal user, string tenant) => user.Identities.First().AddClaim(new("tenant", tenant));

    private static Task CheckUserAsync(HttpContext context, RequestDelegate next)
    {
        AddTenant(context.User, "middleware");
        return context.User.IsInRole("suspended") ? Results.Unauthorized().ExecuteAsync(context) : next(context);
    }

    private static void ConfigureJwt(JwtBearerOptions jwt)
    {
        var key = new SymmetricSecurityKey(Encoding.UTF8.GetBytes(TestJwts.Secret));
        jwt.TokenValidationParameters = new()
        {
            IssuerSigningKey = key,
            ValidateIssuer = false,
            ValidateAudience = false,
        };
        jwt.Events = new()
        {
            OnMessageReceived = received => Task.FromResult(received.Token = received.Request.Query["jwt"]),
            OnTokenValidated = validated =>
            {
                AddTenant(validated.Principal!, $"{validated.Request.Query["tenant"]}");
                AddTenant(validated.Principal!, $"{validated.Request.Headers["X-Tenant"]}");
                return Task.CompletedTask;
            },
        };
    }

    private Task JoinAsync(string topic) => new PresenceRoom(_client, topic).JoinAsync().InTime();

    private Task RenewAsync(string role)
    {
        _token = Token(role);
        return _client.RenewTokenAsync().InTime();
    }

    private async Task ConnectAsync(bool inPlace, string query = "")
    {
        var filter = DelegateHubFilter.Denying(call =>
        {
            call.HubMethodArguments.ToList().ForEach(_filteredArguments.Enqueue);
            return call.HubMethodName == "Join" && !call.Context.User!.IsInRole("staff");
        });
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                add: services => filter.AddTo(services.AddAuthentication().AddJwtBearer(ConfigureJwt).Services),
                map: pipeline => pipeline.Use(CheckUserAsync),
                configure: inPlace ? options => options.RenewTokensInPlace = true : null,
                authorizer: new TenantAuthorizer()
            )
        );
        var connection = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(new Uri(app.Hub, "?tenant=query" + query), http =>
            {
                http.AccessTokenProvider = () => Task.FromResult<string?>(_token);
                http.Headers["X-Tenant"] = "header";
            });
        _client = DisposeAfterTest(new PresenceHubClient(connection.Build()));
        await _client.StartAsync().InTime();
    }

    private sealed class TenantAuthorizer : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => new(caller.User!.HasClaim("tenant", topic) ? PresenceAccess.Allowed : PresenceAccess.Refused("Wrong tenant."));
    }
}
