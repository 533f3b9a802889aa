namespace PresenceTracker.SignalR.Socket;

/// <summary>A topic that a client of Phoenix Channels has joined.</summary>
/// <param name="frame">The client's <c>phx_join</c>.</param>
internal sealed class SocketChannel(SocketConnection connection, SocketFrame frame, SocketJoin join)
{
    // If the client sent no join ref, all its frames for the topic belong to this join.
    private readonly bool _hasClientJoinRef = frame.JoinRef is not null;

    /// <summary>The topic name that the client uses.</summary>
    public string Topic { get; } = frame.Topic;

    /// <summary>The ref that identifies this join in frames, as raw JSON.</summary>
    public string? JoinRef { get; } = frame.JoinRef ?? frame.Ref;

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

    public bool IsSupabase => Join.IsSupabase;

    public bool MatchesJoinRef(string? joinRef) => joinRef is null || !_hasClientJoinRef || joinRef == JoinRef || joinRef == RefusedJoinRef;

    /// <summary>The encoded prefix of every frame that is pushed to this channel.</summary>
    public ReadOnlyMemory<byte> PushPrefix { get; } = SocketFrames.PushPrefix(connection.Version, frame.JoinRef ?? frame.Ref, frame.Topic);
}
