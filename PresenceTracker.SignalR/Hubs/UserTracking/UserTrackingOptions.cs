namespace PresenceTracker;

/// <summary>
/// Options for <c>AddPresence&lt;THub&gt;()</c>: the topic that lists the hub's users, and the events that its clients receive.
/// </summary>
/// <remarks>
/// <para>Each callback runs once for each client of the hub, on that client's server, so send only to the client that you are given. The
/// calls for one client run one at a time and in order, starting after the hub's <c>OnConnectedAsync</c>. If a callback throws, the
/// exception is logged and the client misses that event. If a callback hangs for 30 seconds, its client is disconnected, and can
/// reconnect.</para>
/// <para>A slow client delays no other client. If it falls <c>presence.subscriber-queue</c> changes behind, it receives only
/// the net change.</para>
/// </remarks>
public sealed class UserTrackingOptions
{
    /// <summary>The topic that lists the users. Hubs with the same topic share one list. Default: <c>online</c>.</summary>
    public string Topic { get; set; } = "online";

    /// <summary>
    /// Chooses a topic for each connection instead of <see cref="Topic"/>, such as one for each tenant. If it returns null, the connection
    /// is not listed and receives no events. An exception is handled like one from the authorizer. It is called again when the
    /// connection's claims change. If the topic differs, the connection moves, and gets <see cref="OnUserList"/> for the new one.
    /// </summary>
    public Func<PresenceCaller, string?>? TopicSelector { get; set; }

    /// <summary>
    /// Whether a connection is listed only after the hub's <c>OnConnectedAsync</c> has succeeded, so that other clients never see a user
    /// that it rejects. Default: true. Set it to false only if that method needs the connection's own presence, for example to update it.
    /// </summary>
    public bool TrackAfterConnected { get; set; } = true;

    /// <summary>
    /// Called first for each new connection, with the ids of all online users in ordinal order, including the client's own. The other
    /// callbacks report every change to this list.
    /// </summary>
    public Func<HubRecipient, IReadOnlyList<string>, Task>? OnUserList { get; set; }

    /// <summary>
    /// Called once for each connected client when a user opens their first connection on any server. Receives the client and that user's
    /// id.
    /// </summary>
    public Func<HubRecipient, string, Task>? OnUserOnline { get; set; }

    /// <summary>
    /// Called once for each connected client when a user goes offline. Receives the client and that user's id. A user goes offline when
    /// their last connection has ended or their server has failed, and they have not reconnected within <c>LeaveGrace</c> (3 seconds by
    /// default).
    /// </summary>
    public Func<HubRecipient, string, Task>? OnUserOffline { get; set; }

    internal bool HasCallbacks => OnUserList is not null || OnUserOnline is not null || OnUserOffline is not null;
}
