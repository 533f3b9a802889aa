namespace PresenceTracker.Protocol.Logins;

/// <summary>
/// A session of a key (user) on this node, with the state that limits the key's sessions across the cluster. Its presences carry its id, so
/// every node sees (lists) it. <c>LoginsPart</c> opens a <see cref="Conflict"/> when too many newer logins are listed, asks their nodes
/// whether they are still connected, and if so sets <see cref="IsReplaced"/>, removes the presences and notifies their owner.
/// </summary>
/// <param name="sessionsMax">The login ends when the key has this many newer ones. 0 for no limit.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Login(string key, LoginId id, int sessionsMax)
{
    public string Key { get; } = key;

    public LoginId Id { get; } = id;

    public int SessionsMax { get; } = sessionsMax;

    /// <summary>Whether newer logins have replaced this one, which is final. Any thread can read it.</summary>
    public bool IsReplaced
    {
        get => Volatile.Read(ref field);
        internal set => Volatile.Write(ref field, value);
    }

    /// <summary>Whether this node has seen a later connection of the same client, which is final. Any thread can read it.</summary>
    public bool IsSuperseded
    {
        get => Volatile.Read(ref field);
        internal set => Volatile.Write(ref field, value);
    }

    /// <summary>Whether the session is over, so that its connection no longer needs to be closed when it is superseded.</summary>
    internal bool IsEnded
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Since when the login has been listed and connected; null if it is not.</summary>
    internal MonotonicTime? ActiveSince { get; set; }

    /// <summary>Set when too many newer logins are listed. Cleared when they have left, or when this login's presences have left.</summary>
    internal LoginConflict? Conflict { get; set; }

    internal bool IsOwnerNotified { get; set; }

    public override string ToString() => $"{Key} {Id}";
}

/// <summary>Orders all logins by their timestamp (<c>Stamp</c>), then by client, then by the process id of their node.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LoginId(long Stamp, ulong ProcessId, ClientAttempt Attempt = default)
{
    /// <summary>Equal for all logins of one client, which count as one session. A login without a client id counts separately.</summary>
    public (long, ulong) Session => Attempt.Client == 0 ? (Stamp, ProcessId) : (0, Attempt.Client);

    internal (long, ulong, ulong) Position => (Stamp, Attempt.Client, ProcessId);

    private (uint, uint, ulong) AttemptOrder => (Attempt.Number, Attempt.Arrival, ProcessId);

    public static LoginId Of(Presence presence) => new(presence.LoginStamp, presence.Node.Incarnation.ProcessId, presence.Attempt);

    public bool IsNewerThan(LoginId other) => Position.CompareTo(other.Position) > 0;

    /// <summary>Whether this is a later connection of the same client to the same endpoint.</summary>
    public bool Supersedes(LoginId other) => Attempt.CompetesWith(other.Attempt) && AttemptOrder.CompareTo(other.AttemptOrder) > 0;
}

/// <summary>The progress of confirming that a login is replaced, or of removing its presences. It is checked periodically.</summary>
internal sealed class LoginConflict(MonotonicTime noticedAt)
{
    public MonotonicTime NoticedAt { get; } = noticedAt;

    /// <summary>Identifies the queries about <see cref="Candidates"/>; 0 before the first query.</summary>
    public ulong QueryNumber { get; set; }

    /// <summary>The newer logins that were listed when the queries began.</summary>
    public List<LoginId> Candidates { get; set; } = [];

    /// <summary>The candidates that their nodes have reported as active, with times on this node's clock.</summary>
    public List<(LoginId Id, MonotonicTime ActiveSince)> Confirmed { get; } = [];
}
