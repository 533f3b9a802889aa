using System.Security.Claims;
using PresenceTracker.Load;
using PresenceTracker.SignalR.Configuration;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>Access rules, limits and intervals for clients: hub connections, sockets and, where noted, HTTP requests.</summary>
/// <remarks>They are read from the <c>Presence:Hub</c> configuration section at startup. Values that you set in code win.</remarks>
public sealed class PresenceHubOptions
{
    private TimeSpan? _diffWindowPerConnection;
    private TimeSpan? _updateInterval;
    private Func<ClaimsPrincipal, string?>? _userIdSelector;

    /// <summary>
    /// Whether access ends when a connection's token or cookie expires. Sockets, event streams and the hub connections that use presence
    /// then close. Blazor pages lose their presences and subscriptions. Default: true.
    /// </summary>
    public bool CloseOnAuthenticationExpiration { get; set; } = true;

    /// <summary>
    /// How often the cookie of open connections is authenticated again, once for each sign-in and node, so that revoking it ends their
    /// access. It applies only to a scheme that can revoke a cookie, as with ASP.NET Core Identity, <c>OnValidatePrincipal</c> or a
    /// <c>SessionStore</c>. Less than a day; zero turns it off. Default: 5 minutes.
    /// </summary>
    public TimeSpan CookieRevalidationInterval { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Whether clients of <c>MapPresenceHub</c> can replace their token without reconnecting. The endpoint's authentication schemes,
    /// authorization policy and <c>OnAuthenticationRefresh</c> check such a token, but middleware, proxies and <c>OnConnectedAsync</c> do
    /// not. Default: false.
    /// </summary>
    public bool RenewTokensInPlace { get; set; }

    /// <summary>
    /// Whether your hub filters and your overrides of <see cref="PresenceHub"/> methods may run concurrently for one connection's calls
    /// about different topics. If false, the calls that pass through them run one at a time. Default: false.
    /// </summary>
    public bool AllowConcurrentHubCode { get; set; }

    /// <summary>
    /// Whether clients without an authenticated user or the API key are admitted. Default: null, which admits them only in an application
    /// with neither authentication nor an API key. True lets them read the topics of <see cref="AllowTopics"/> or those that the authorizer
    /// allows, and be guests in rooms and on Blazor pages. They can then also join those topics, unless the application has authentication.
    /// False rejects them in any application. The topics of <see cref="AllowAnonymousReads"/> are readable in every case.
    /// </summary>
    public bool? AllowAnonymous { get; set; }

    /// <summary>
    /// Whether the authorizer can let a client join under a key that is not its user ID, or send a message without a sender. Set it only
    /// if your <c>MayJoinAsync</c> and <c>MaySendAsync</c> check the key themselves or call their base methods. Default: false.
    /// </summary>
    public bool AllowOtherKeys { get; set; }

    /// <summary>
    /// Whether Phoenix and Supabase clients receive a message payload that is not a JSON object as <c>{"value": payload}</c>. Their
    /// Python, Java and Kotlin libraries accept only objects. Default: false.
    /// </summary>
    public bool WrapSocketPayloads { get; set; }

    /// <summary>
    /// Whether clients receive no messages at all from a sender who is invisible or hidden from them. Messages named <c>typing</c> or
    /// <c>presence-cursor</c> are always withheld. An invisible client's withheld messages are not published, so server code does not get
    /// them either. Default: false.
    /// </summary>
    public bool WithholdHiddenMessages { get; set; }

    /// <summary>
    /// The case-sensitive names of messages of which a slow client needs only the latest, such as cursor positions. For a client that is
    /// half a second behind, such a message replaces the waiting one with the same topic, name and sender, and no gap is reported. Names
    /// from configuration are added to the list. Default: <c>presence-cursor</c>.
    /// </summary>
    public IList<string> ReplaceableMessages { get; } = ["presence-cursor"];

    /// <summary>
    /// Whether the WebSockets of <c>MapPresenceSocket</c> and of hubs that use presence are compressed, for clients that offer
    /// permessage-deflate. It costs CPU time and native memory for each connection, so clients over a budget that follows the
    /// process's memory limit connect without compression. Default: false.
    /// </summary>
    /// <remarks>Do not send secrets on a connection that also carries text from other users. The compressed size can reveal them.</remarks>
    public bool CompressWebSockets { get; set; }

    /// <summary>The most topics that a connection can join at a time. At least 1. Default: 100, as in Phoenix.</summary>
    public int TopicsMax { get; set; } = 100;

    /// <summary>
    /// The most connections (tabs and devices) that can be present under one key, over all topics. At least 1. Default: null, for no limit.
    /// A page reload does not count as a second connection, even if it reaches another node. <see cref="ConnectionsPerKeyPolicy"/>
    /// decides what happens to a join over the limit.
    /// </summary>
    public int? ConnectionsPerKeyMax { get; set; }

    /// <summary>
    /// Whether a join over <see cref="ConnectionsPerKeyMax"/> is rejected, which is the default, or replaces the key's oldest connection.
    /// Replacing requires that limit. Use the same policy on all nodes.
    /// </summary>
    public ConnectionsPerKeyPolicy ConnectionsPerKeyPolicy { get; set; }

    /// <summary>The most topics in which one key can be present. At least 1. Default: null, for no limit.</summary>
    public int? TopicsPerKeyMax { get; set; }

    /// <summary>
    /// The most keys in one topic. At least 1. Default: null, for no limit. A disconnected user counts for as long as they stay listed
    /// (<c>LeaveGrace</c>, 3 seconds by default). For limits that differ by topic, use <see cref="Tracker.Count"/> in your
    /// <see cref="Access.IPresenceAuthorizer"/>.
    /// </summary>
    public int? KeysPerTopicMax { get; set; }

    /// <summary>
    /// The most keys that a client can pass in one call, to subscribe to a friends list or to look up who is online or was last seen. At
    /// least 1. Default: 1,000, about as many as fit into SignalR's 32 KiB message limit.
    /// </summary>
    public int KeysMax { get; set; } = 1_000;

    /// <summary>The most views that a connection can have open. At least 1. Default: 100.</summary>
    public int ViewsMax { get; set; } = 100;

    /// <summary>
    /// The most watched keys, page rows and counted topics in all views of a connection together. A page counts with its limit. One keys
    /// view can have <see cref="KeysMax"/> keys. At least 1. Default: 10,000.
    /// </summary>
    public int ViewKeysMax { get; set; } = 10_000;

    /// <summary>
    /// The meta field by which pages are sorted, such as <c>name</c>. See <see cref="ViewQuery.ForPage"/> for the order. It also applies to
    /// HTTP requests. Default: null, to sort by key.
    /// </summary>
    public string? SortBy { get; set; }

    /// <summary>
    /// The culture by whose rules the <see cref="SortBy"/> field is sorted and searched, such as <c>sv</c>. It requires ICU. Default: null,
    /// for Unicode's default order.
    /// </summary>
    public string? SortCulture { get; set; }

    /// <summary>
    /// The meta field that divides a topic into groups, such as <c>role</c>. Pages then report the size of up to 100 groups, and can select
    /// one. See <see cref="ViewQuery.WithGroupBy"/>. Default: null, for no groups.
    /// </summary>
    public string? GroupBy { get; set; }

    /// <summary>
    /// The most keys that <see cref="Access.IPresenceAuthorizer.GetHiddenKeysAsync"/> can return for one client. A client with more cannot
    /// read any presence. At least 1. Default: 10,000.
    /// </summary>
    /// <remarks>Their memory also counts against <see cref="ConnectionQueueBytesMax"/>, of which they can use half.</remarks>
    public int HiddenKeysMax { get; set; } = 10_000;

    /// <summary>
    /// Sets how long a topic's presence changes are batched into one diff: this value times the number of this node's connections in the
    /// topic. The first change after a quiet period is sent at once. Zero disables batching. Default: 100 µs, so a room of 300 gets a diff
    /// every 30 ms. Unless you set it, a busy node also collects the changes of smaller topics for 50 ms, and topics can queue to write.
    /// </summary>
    /// <remarks>
    /// If you bind these options with .NET's configuration binder, it can assign this property even if the section has no such key, which
    /// counts as setting it. The built-in <c>Presence:Hub</c> section does not have that effect.
    /// </remarks>
    public TimeSpan DiffWindowPerConnection
    {
        get => _diffWindowPerConnection ?? TimeSpan.FromMicroseconds(100);
        set => _diffWindowPerConnection = value;
    }

    /// <summary>
    /// The longest time for which presence changes are batched before they are sent to clients, however large the topic. Default: 500 ms.
    /// </summary>
    public TimeSpan DiffWindowMax { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The interval at which changed counts of topics and totals of pages are sent to clients. Greater than zero. Default: 1 s.
    /// </summary>
    public TimeSpan CountInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The shortest time between two published updates of a presence. Of the updates in between, only the last is published. Zero publishes
    /// every update. Default: 100 ms. Unless you set it, an overloaded node waits up to 4 s for a presence that keeps changing.
    /// </summary>
    /// <remarks>.NET's configuration binder can count as setting it, as for <see cref="DiffWindowPerConnection"/>.</remarks>
    public TimeSpan UpdateInterval
    {
        get => _updateInterval ?? TimeSpan.FromMilliseconds(100);
        set => _updateInterval = value;
    }

    /// <summary>
    /// How many calls a connection can make in a burst. Joins, presence list requests, key lookups and token refreshes count as calls.
    /// Leaves are never limited. At least 1. Default: 200, enough to rejoin and list 100 topics after a reconnect.
    /// </summary>
    public int CallsBurst { get; set; } = 200;

    /// <summary>
    /// How many calls (joins, presence list requests, key lookups and token refreshes) a connection can make per second after it has used
    /// up <see cref="CallsBurst"/>. Greater than zero. Default: 20.
    /// </summary>
    public double CallsPerSecond { get; set; } = 20;

    /// <summary>
    /// How many messages a connection, or a user over HTTP, can send in a burst. Rejected messages count too. Clients that send the API key
    /// in the Authorization header are exempt from all message rate limits. At least 1. Default: 2,000.
    /// </summary>
    public int MessagesBurst { get; set; } = 2_000;

    /// <summary>
    /// How many messages a connection, or a user over HTTP, can send per second after it has used up <see cref="MessagesBurst"/>. Greater
    /// than zero. Default: 500, enough for 60 cursor updates per second in eight rooms.
    /// </summary>
    public double MessagesPerSecond { get; set; } = 500;

    /// <summary>
    /// How many payload bytes a connection, or a user over HTTP, can send in a burst. One message can exceed this size if the sender has
    /// been idle long enough to regain its full burst allowance. At least 1. Default: 4 MiB.
    /// </summary>
    public int MessageBytesBurst { get; set; } = 4 * 1024 * 1024;

    /// <summary>
    /// How many payload bytes a connection, or a user over HTTP, can send per second after it has used up <see cref="MessageBytesBurst"/>.
    /// Greater than zero. Default: 512 KiB.
    /// </summary>
    public double MessageBytesPerSecond { get; set; } = 512 * 1024;

    /// <summary>
    /// The size limit in bytes of the send queue of one connection or event stream, over all its topics. Above it, the queued messages are
    /// dropped and the client is notified. At least 64 KiB. Default: 32 MiB.
    /// </summary>
    /// <remarks>The SignalR backplane has its own queue of this size for each connection, and closes one that exceeds it.</remarks>
    public int ConnectionQueueBytesMax { get; set; } = 32 * 1024 * 1024;

    /// <summary>
    /// The size limit in bytes of the send queues of all clients of this node together. A payload that is queued for many clients counts
    /// once. Half of the limit is for messages, a quarter for presence lists and their changes, and a quarter for payloads over 64 KiB,
    /// which SignalR copies for each connection that receives them. At least 64 KiB. Default: 128 MiB, or a twelfth of the process's heap
    /// limit if that is less, down to about 11 MiB.
    /// </summary>
    /// <remarks>The SignalR backplane has a second budget of this size: half for messages, and half for copies.</remarks>
    public int NodeQueueBytesMax { get; set; } = MemoryBudget.Fit(128 * 1024 * 1024);

    /// <summary>
    /// How long clients wait for the <see cref="Enrichment.IPresenceEnricher"/> to look up extra fields, such as a user's name. After that,
    /// they receive presences with cached extra fields or none. Greater than zero. Default: 500 ms.
    /// </summary>
    public TimeSpan EnricherTimeout { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long the results of the <see cref="Enrichment.IPresenceEnricher"/> are cached, and so how stale they can be. Zero disables the
    /// cache. Default: 30 s.
    /// </summary>
    public TimeSpan EnricherCacheTime { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The longest time that a stopping node takes to move its clients to other nodes. Less than a day; zero closes all connections at
    /// once. Default: null, for 5 s, which fits into the 10 s of <c>docker stop</c>. Set 20 s if your platform allows 30 s.
    /// </summary>
    /// <remarks>
    /// The drain comes before <c>ApplicationStopping</c> and <c>HostOptions.ShutdownTimeout</c>. If you set this option, a draining node
    /// stops listening on all ports if the load balancer still sends it clients. A <c>TestServer</c> drains only if you set it.
    /// </remarks>
    public TimeSpan? DrainTimeout { get; set; }

    /// <summary>Not the application's clock, which must not hang the shutdown if it is a fake. Only tests change it.</summary>
    internal TimeProvider? DrainClock { get; set; }

    /// <summary>
    /// Whether a hub's URL can ask for <c>phx_node</c>. Only the standalone server sets it, whose HTTP API has that too.
    /// </summary>
    internal bool RevealsNodes { get; set; }

    internal bool HasDefaultUpdateInterval => _updateInterval is null;

    internal bool HasDefaultDiffWindow => _diffWindowPerConnection is null;

    /// <summary>How long a join waits for another node to report which of its connections are open. Only tests change it.</summary>
    /// <remarks>
    /// A healthy node replies within milliseconds. A silent node may be dead, in which case its users are reconnecting to this node.
    /// </remarks>
    internal TimeSpan OpenConnectionsTimeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>How long an operator waits for each node's report about a user.</summary>
    internal TimeSpan InspectionTimeout { get; set; } = TimeSpan.FromSeconds(2);

    internal bool HasUserIdSelector => _userIdSelector is not null;

    internal ProfileFields Profile { get; private set; } = new();

    internal RequiredMetas RequiredMetas { get; } = new();

    internal string[] Topics { get; private set; } = [];

    internal string[] PublicTopics { get; private set; } = [];

    internal bool AllowsStatus { get; private set; }

    /// <summary>
    /// Names the topics that clients can join, read and send to on the built-in hub, the sockets and the HTTP API. All other topics are
    /// then closed to them, and your authorizer can restrict the named ones further. A topic that your own hub method or Blazor page passes
    /// need not be named. Repeated calls add up.
    /// </summary>
    /// <param name="patterns">
    /// Each is a name, or a prefix that ends in <c>*</c>. <c>{sub}</c> stands for the user ID, as in <c>user:{sub}</c>. <c>*</c> alone does
    /// not open the topics of <c>AddPresenceRooms</c> and <c>AddPresence&lt;THub&gt;</c>, or Supabase's private channels.
    /// </param>
    /// <exception cref="FormatException">A pattern is empty, or has a <c>*</c> before its end.</exception>
    public PresenceHubOptions AllowTopics(params IEnumerable<string> patterns)
    {
        ArgumentNullException.ThrowIfNull(patterns);
        Topics = [.. Topics, .. patterns.Select(TopicPattern.Checked)];
        return this;
    }

    /// <summary>
    /// Makes topics public: every caller, including an anonymous one, can list and count their users and receive their messages. The
    /// authorizer is not asked about these reads. Joining and sending are not affected. Repeated calls add up.
    /// </summary>
    /// <inheritdoc cref="AllowTopics" path="/param|/exception"/>
    public PresenceHubOptions AllowAnonymousReads(params IEnumerable<string> patterns)
    {
        ArgumentNullException.ThrowIfNull(patterns);
        PublicTopics = [.. PublicTopics, .. patterns.Select(TopicPattern.Checked)];
        return this;
    }

    /// <summary>
    /// Lets every user see whether any other user is online, and when they were last seen. To show that only to some users, such as
    /// friends, override <see cref="StandardPresenceAuthorizer.MayWatchAsync"/> instead.
    /// </summary>
    public PresenceHubOptions AllowStatus()
    {
        AllowsStatus = true;
        return this;
    }

    /// <summary>
    /// Rejects a join or update with <see cref="PresenceErrorCode.InvalidMeta"/> unless its meta deserializes as
    /// <typeparamref name="TMeta"/> with the tracker's JSON options. Applies to hubs, sockets and the HTTP API, after the authorizer has
    /// added its fields. Direct calls to <see cref="Tracker"/> are not checked.
    /// </summary>
    /// <param name="topicPrefix">The start of the topics' names. Default: all topics. If several match, the longest prefix applies.</param>
    public PresenceHubOptions RequireMeta<TMeta>(string topicPrefix = "")
    {
        ArgumentNullException.ThrowIfNull(topicPrefix);
        RequiredMetas.Add(topicPrefix, typeof(TMeta));
        return this;
    }

    /// <summary>
    /// Sets how the user ID is derived for hubs, sockets, HTTP and Blazor. It is also SignalR's <c>UserIdentifier</c>, so do not register
    /// an <c>IUserIdProvider</c>. Default: the <see cref="ClaimTypes.NameIdentifier"/> claim.
    /// </summary>
    /// <param name="selector">
    /// Returns the ID of an authenticated user, or null if they have none. It is called often and on any thread, and must depend only on
    /// the claims.
    /// </param>
    public PresenceHubOptions UseUserId(Func<ClaimsPrincipal, string?> selector)
    {
        ArgumentNullException.ThrowIfNull(selector);
        _userIdSelector = selector;
        return this;
    }

    /// <summary>
    /// Publishes an authenticated user's display name as the meta field <c>name</c>, which the custom elements and Blazor's default lists
    /// show. It replaces the client's value on every endpoint and in Blazor, before the authorizer's <c>StampMetaAsync</c>. Over HTTP, it
    /// applies only if the key is the caller's user ID. By default, no name is published.
    /// </summary>
    /// <param name="selector">
    /// Returns the value, or null or blank text to remove the field. It is called on any thread, for each join, update and new token of an
    /// authenticated user. If it throws, that operation fails. A name that exceeds the meta's size limit is left out, with a warning, and
    /// so is an avatar for which the meta has no room.
    /// </param>
    public PresenceHubOptions UseUserName(Func<ClaimsPrincipal, string?> selector)
    {
        ArgumentNullException.ThrowIfNull(selector);
        Profile = Profile with { Name = selector };
        return this;
    }

    /// <summary>Like <see cref="UseUserName"/>, for the meta field <c>avatar</c>: the URL of the user's picture.</summary>
    /// <inheritdoc cref="UseUserName" path="/param"/>
    public PresenceHubOptions UseUserAvatar(Func<ClaimsPrincipal, string?> selector)
    {
        ArgumentNullException.ThrowIfNull(selector);
        Profile = Profile with { Avatar = selector };
        return this;
    }

    internal string? UserIdOf(ClaimsPrincipal? user) =>
        _userIdSelector is null ? user?.FindFirst(ClaimTypes.NameIdentifier)?.Value
        : user?.Identities.Any(identity => identity.IsAuthenticated) == true && _userIdSelector(user) is { Length: > 0 } id ? id
        : null;
}
