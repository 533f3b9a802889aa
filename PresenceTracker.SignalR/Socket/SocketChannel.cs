namespace PresenceTracker.SignalR.Socket;

/// <summary>A topic that a client of Phoenix Channels has joined.</summary>
/// <param name="topic">The topic name that the client uses.</param>
/// <param name="joinRef">The ref that identifies this join in frames, as raw JSON.</param>
/// <param name="join">The parsed join request.</param>
internal sealed class SocketChannel(SocketConnection connection, string topic, string? joinRef, SocketJoin join)
{
    public string Topic { get; } = topic;

    public string? JoinRef { get; } = joinRef;

    /// <summary>Whether the client sent a join ref. If not, all its frames for the topic belong to this join.</summary>
    public bool HasClientJoinRef { get; init; } = true;

    /// <summary>
    /// The ref of the last rejoin that was rate limited. The client considers that join current, and uses its ref to leave.
    /// </summary>
    public string? RefusedJoinRef { get; set; }

    public SocketJoin Join { get; } = join;

    /// <summary>Sends the reply to the join, once. Null after it has been sent.</summary>
    public Lazy<Task>? PendingReply { get; set; }

    public ChannelMessages Messages => field ??= new(connection, this);

    /// <summary>A random key for a Supabase client that specifies none. It is used only if the client has no user id.</summary>
    public string? GeneratedKey { get; } = join is { IsSupabase: true, Key: null } ? Guid.NewGuid().ToString() : null;

    /// <summary>The topic's name in the tracker. It differs from <see cref="Topic"/> for a private Supabase channel.</summary>
    public string Room => Join.Room;

    /// <summary>Whether the client uses the Supabase Realtime protocol.</summary>
    public bool IsSupabase => Join.IsSupabase;

    /// <summary>Whether a frame with this join ref belongs to this channel.</summary>
    public bool MatchesJoinRef(string? joinRef) => joinRef is null || !HasClientJoinRef || joinRef == JoinRef || joinRef == RefusedJoinRef;

    /// <summary>The encoded prefix of every frame that is pushed to this channel.</summary>
    public ReadOnlyMemory<byte> PushPrefix { get; } = SocketFrames.PushPrefix(connection.Version, joinRef, topic);
}
