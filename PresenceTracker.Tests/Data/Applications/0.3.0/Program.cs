// An application written for release 0.3.0. It must keep working unchanged, so do not edit it.
using System.Security.Claims;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Options;
using PresenceTracker;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddPresenceTracker(node => node.InMemory = true);
builder.Services.AddSignalR(hub => hub.AddFilter<Rules>()).AddPresence();
builder.Services.AddAuthentication().AddScheme<AuthenticationSchemeOptions, Tokens>("token", null);
builder.Services.AddSingleton<IPresenceAuthorizer, Authorizer>();

var app = builder.Build();
app.Use((context, next) => context.User.IsInRole("suspended") ? Results.Unauthorized().ExecuteAsync(context) : next(context));
app.MapPresenceHub().RequireAuthorization();
app.MapHub<ChatHub>("/chat").RequireAuthorization();
app.MapGet("/audit", () => string.Join('\n', Rules.Audit));
await app.StartAsync();
Console.WriteLine($"Serving {app.Urls.Single()}");
await app.WaitForShutdownAsync();

/// <summary>Accepts tokens of the form USER.ROLE.</summary>
internal sealed class Tokens(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logger, UrlEncoder encoder)
    : AuthenticationHandler<AuthenticationSchemeOptions>(options, logger, encoder)
{
    protected override Task<AuthenticateResult> HandleAuthenticateAsync()
    {
        if (Request.Headers.Authorization.ToString().Split(' ', '.') is not ["Bearer", var user, var role])
            return Task.FromResult(AuthenticateResult.NoResult());

        Claim[] claims =
        [
            new(ClaimTypes.NameIdentifier, user),
            new(ClaimTypes.Role, role),
            new("presence", """{"join":["*"],"friends":["*"]}"""),
        ];
        return Task.FromResult(AuthenticateResult.Success(new(new(new ClaimsIdentity(claims, Scheme.Name)), Scheme.Name)));
    }
}

/// <summary>Adds one rule to those of the token: nobody has access to the topic or key "archived".</summary>
internal sealed class Authorizer : IPresenceAuthorizer
{
    private static readonly PresenceAccess Archived = PresenceAccess.Refused("Archived.");
    private readonly IPresenceAuthorizer _claims = new ClaimsPresenceAuthorizer();

    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancel) =>
        topic == "archived" ? new(Archived) : _claims.MayJoinAsync(caller, topic, key, cancel);

    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancel) =>
        topic == "archived" ? new(Archived) : _claims.MayListAsync(caller, topic, cancel);

    public ValueTask<PresenceAccess> MayWatchAsync(PresenceCaller caller, IReadOnlyCollection<string> keys, CancellationToken cancel) =>
        keys.Contains("archived") ? new(Archived) : _claims.MayWatchAsync(caller, keys, cancel);

    public ValueTask<Meta> StampMetaAsync(PresenceCaller caller, string topic, string key, Meta meta, CancellationToken cancel) =>
        _claims.StampMetaAsync(caller, topic, key, meta, cancel);
}

/// <summary>Records every call, and reserves the topic or key "office" for staff. Guests can call only the known methods.</summary>
internal sealed class Rules : IHubFilter
{
    public static System.Collections.Concurrent.ConcurrentQueue<string> Audit { get; } = [];

    public ValueTask<object?> InvokeMethodAsync(HubInvocationContext call, Func<HubInvocationContext, ValueTask<object?>> next)
    {
        var (user, arguments) = (call.Context.User!, call.HubMethodArguments);
        Audit.Enqueue(call.HubMethodName + JsonSerializer.Serialize(arguments));
        var isOffice = call.HubMethodName switch
        {
            "Join" or "Watch" or "WatchCount" or "List" or "Update" or "Leave" => arguments[0] is "office",
            "SendToTopic" or "ListenToTopic" or "UnlistenToTopic" => arguments[0] is "office",
            "SubscribeKeys" or "IsOnline" or "SecondsSinceSeen" => ((IReadOnlyList<string>)arguments[0]!).Contains("office"),
            "EnablePresenceNotices" => false,
            _ => user.IsInRole("guest") ? throw new HubException("Unknown method.") : false,
        };
        return isOffice && !user.IsInRole("staff") ? throw new HubException("Staff only.") : next(call);
    }
}

internal sealed class ChatHub(HubPresence presence) : PresenceHub(presence)
{
    [Authorize(Roles = "staff")]
    public override Task<string> Join(string topic, string? key, JsonElement? meta) => base.Join(topic, key, meta);

    [Authorize(Roles = "staff")]
    public override Task Watch(string topic) => base.Watch(topic);

    public string TrackPresence(string page) => $"{Context.UserIdentifier} is on {page}";
}
