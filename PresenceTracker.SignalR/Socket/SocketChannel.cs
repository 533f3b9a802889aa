namespace PresenceTracker.SignalR.Socket;

/// <summary>A topic that a client of Phoenix Channels has joined.</summary>
/// <param name="topic">As the client calls it.</param>
/// <param name="joinRef">Names the join in its frames, as JSON.</param>
/// <param name="join">What it asked for.</param>
internal sealed class SocketChannel(SocketConnection connection, string topic, string? joinRef, SocketJoin join)
{
    public string Topic { get; } = topic;

    public string? JoinRef { get; } = joinRef;

    /// <summary>Whether the client has named its join itself. If not, whatever it says in the topic is meant for this join.</summary>
    public bool IsNamedByClient { get; init; } = true;

    /// <summary>
    /// The name of the last join that the server refused as too fast. The client takes itself to be in that one, and leaves by this name.
    /// </summary>
    public string? RefusedJoinRef { get; set; }

    public SocketJoin Join { get; } = join;

    /// <summary>Sends the reply to the join, once. Null after it has been sent.</summary>
    public Lazy<Task>? PendingReply { get; set; }

    public ChannelMessages Messages => field ??= new(connection, this);

    /// <summary>Of a client of Supabase that names no key: its key, unless it has signed in.</summary>
    public string? MadeKey { get; } = join is { IsRealtime: true, Key: null } ? Guid.NewGuid().ToString() : null;

    public string Room => Join.Room;

    /// <summary>Whether the client speaks the dialect of Supabase.</summary>
    public bool IsRealtime => Join.IsRealtime;

    /// <summary>Whether what the client says under this name of a join is meant for this one.</summary>
    public bool IsCalled(string joinRef) => !IsNamedByClient || joinRef == JoinRef || joinRef == RefusedJoinRef;

    /// <summary>What comes first in each frame that is pushed to it.</summary>
    public ReadOnlyMemory<byte> PushStart { get; } = SocketFrames.PushStart(connection.Version, joinRef, topic);
}
