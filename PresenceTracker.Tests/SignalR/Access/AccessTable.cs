using Microsoft.AspNetCore.Http.Connections;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>
/// Every way in which a client can read or send. <see cref="ApplicationAccessTableTests"/> fails if a route or hub method is missing.
/// </summary>
internal static class AccessTable
{
    public const string Hub = "* /hubs/presence";

    private const string Stream = "GET /api/topics/{topic}/events";

    private static readonly string[] SubscribingMethods =
    [
        "Join ListenToTopic",
        "Watch",
        "WatchCount",
        "WatchPresenceView",
        "TrackPresence ListenToTopic",
        "ListenToTopic",
        "SubscribeKeys",
    ];

    /// <summary>These methods need no access check of their own, because they open no subscription.</summary>
    public static string[] HubMethodsWithoutAccess { get; } =
    [
        "Update",
        "Leave",
        "UnlistenToTopic",
        "UnwatchPresenceView",
        "EnablePresenceNotices",
        "EnableConcurrentPresenceCalls",
        "IdentifyPresenceClient",
        "FlushPresenceMessages",
        "GetPresenceUserId",
    ];

    /// <summary>Routes that serve no presence data.</summary>
    public static string[] RoutesWithoutAccess { get; } =
    [
        "* /hubs/presence/negotiate",
        "GET /presence/",
        "GET /presence/page.js",
        "GET /presence/page.css",
        "GET /presence/dom.js",
        "GET /presence/http.js",
        "GET /presence/key-prompt.js",
    ];

    /// <summary>Routes that ordinary users cannot call.</summary>
    public static string[] OperatorRoutes { get; } =
    [
        "GET /api/topics",
        "GET /api/nodes",
        "GET /api/presences",
        "POST /api/presences",
        "DELETE /api/presences",
        "PUT /api/topics/{topic}/presences/{key}",
        "DELETE /api/topics/{topic}/presences/{key}",
        "GET /presence/data/topics",
        "GET /presence/data/presences",
        "DELETE /presence/data/presences",
        "GET /presence/data/nodes",
        "GET /api/connections",
        "GET /presence/data/connections",
        "GET /api/bans",
        "PUT /api/bans",
        "DELETE /api/bans",
        "DELETE /api/last-seen",
        "GET /presence/data/bans",
        "PUT /presence/data/bans",
        "DELETE /presence/data/bans",
    ];

    public static IReadOnlyList<AccessRow> Rows { get; } =
    [
        .. SubscribingMethods.Select(methods => OfHub(HttpTransportType.WebSockets, withNotices: true, methods)),
        .. SubscribingMethods.Select(methods => OfHub(HttpTransportType.WebSockets, withNotices: false, methods)),
        OfHub(HttpTransportType.LongPolling, withNotices: true, "Join ListenToTopic"),
        OfHub(HttpTransportType.WebSockets, withNotices: true, "WatchPresenceKeys RenewPresenceToken"),
        OfHub(HttpTransportType.WebSockets, withNotices: true, "Join ListenToTopic RenewPresenceToken"),
        OfHub(HttpTransportType.LongPolling, withNotices: true, "Watch RenewPresenceToken"),
        OfHub(HttpTransportType.ServerSentEvents, withNotices: true, "Join ListenToTopic"),
        .. ((string[])["List", "IsOnline", "SecondsSinceSeen", "SendToTopic"]).Select(HubRequest),
        .. from polls in (bool[])[false, true]
        from kind in Enum.GetValues<ChannelKind>()
        select new AccessRow(polls ? "GET,POST /socket/longpoll" : "* /socket/websocket", $"{kind}", () => new ChannelProbe(polls, kind))
        {
            TopicPrefix = kind >= ChannelKind.SupabaseTrack ? "realtime:" : "room:",
            Joins = kind is ChannelKind.PhoenixJoin or ChannelKind.SupabaseTrack,

            // A kick closes the connection, and Phoenix's long polling has no close reason.
            MayEndWithoutCode = code => polls && code is "Disconnected" or "Banned",
        },
        new(Stream, "presences", () => new HttpProbe(Stream)),
        new(Stream, "messages", () => new HttpProbe(Stream, "?messages=true")),
        new("GET /api/events", "all topics", () => new HttpProbe("GET /api/events", "?prefix={topic}")) { RefusesWithoutCode = true },
        Request("GET /api/topics/{topic}/presences"),
        Request("GET /api/topics/{topic}/presences", "?limit=10"),
        Request("GET /api/topics/{topic}/count"),
        Request("POST /api/topics/{topic}/messages"),
        SupabaseRequest("POST /realtime/v1/api/broadcast/", """{"messages":[{"topic":"{topic}","event":"said"}]}"""),
        SupabaseRequest("POST /realtime/v1/api/broadcast/{topic}/events/{event}", "1"),
        Request("GET /api/keys/{key}") with
        {
            IsTopicScoped = false,
        },
        .. from watchOnly in (bool[])[false, true]
        select new AccessRow(AccessRow.Blazor, watchOnly ? "watch" : "join", () => new PageProbe(watchOnly))
        {
            RefusesWithoutCode = true,
            MayEndWithoutCode = _ => true,
        },
    ];

    /// <summary>The rows for a server on which a user must be present in a topic to send to it.</summary>
    public static IEnumerable<AccessRow> RowsWithPresentSenders =>
        Rows.Select(row =>
            row.HubMethods is ["SendToTopic"]
                ? HubRequest("Join SendToTopic")
                : row with
                {
                    NeedsPresence = row.Route.StartsWith("POST /api/", StringComparison.Ordinal),
                }
        );

    public static AccessRow HubRequest(string methods) =>
        OfHub(HttpTransportType.WebSockets, withNotices: true, methods) with
        {
            IsRequest = true,
        };

    private static AccessRow Request(string route, string query = "") =>
        new(route, $"request{query}", () => new HttpProbe(route, query)) { IsRequest = true };

    private static AccessRow SupabaseRequest(string route, string body) =>
        new(route, "broadcast", () => new HttpProbe(route, body: body)) { IsRequest = true, TopicPrefix = "realtime:" };

    private static AccessRow OfHub(HttpTransportType transport, bool withNotices, string methods) =>
        new(Hub, $"{methods} over {transport}{(withNotices ? "" : " without notices")}", () =>
            new HubProbe(transport, withNotices, methods.Split(' '))
        )
        {
            HubMethods = methods.Split(' '),
            IsTopicScoped = methods.Split(' ')[0] is not ("SubscribeKeys" or "WatchPresenceKeys" or "IsOnline" or "SecondsSinceSeen"),
            Joins = methods.Split(' ')[0] is "Join" or "TrackPresence",

            // The code arrives in a notice event, which a client must enable. Between two polls, no request could carry it.
            MayEndWithoutCode = _ => !withNotices || transport == HttpTransportType.LongPolling,
        };
}

/// <summary>One kind of subscription or request on one endpoint.</summary>
internal sealed record AccessRow(string Route, string Kind, Func<Probe> NewProbe)
{
    public const string Blazor = "Blazor";

    public string TopicPrefix { get; init; } = "room:";

    public string[] HubMethods { get; init; } = [];

    /// <summary>Whether the row is a single request, with no subscription to revoke.</summary>
    public bool IsRequest { get; init; }

    /// <summary>Whether a topic ban applies to the row.</summary>
    public bool IsTopicScoped { get; init; } = true;

    public bool Joins { get; init; }

    /// <summary>Whether the user must already be present in the topic.</summary>
    public bool NeedsPresence { get; init; }

    /// <summary>Whether the endpoint hides a forbidden topic instead of returning an error code.</summary>
    public bool RefusesWithoutCode { get; init; }

    /// <summary>Whether its protocol may be unable to report this error code when the server ends the subscription.</summary>
    public Func<string, bool> MayEndWithoutCode { get; init; } = _ => false;
}
