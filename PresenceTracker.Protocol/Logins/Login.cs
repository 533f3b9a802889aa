namespace PresenceTracker.Protocol.Logins;

/// <summary>
/// One connection of a key (user) to this node. Its presences carry its id, so every node sees (lists) it. Two rules can end it early.
/// It is <em>replaced</em> if the user has too many newer sessions: <c>LoginsPart</c> opens a <see cref="Conflict"/>, asks their nodes
/// whether they are still connected, and if so removes this login's presences and notifies their owner (the connection).
/// It is <em>superseded</em> if the same client has reconnected: both count as one session, and this connection is closed.
/// </summary>
/// <remarks><see cref="IsReplaced"/> and <see cref="IsSuperseded"/> never revert to false, and any thread can read them.</remarks>
/// <param name="sessionsMax">The login ends when the key has this many newer ones. 0 for no limit.</param>
internal sealed class Login(string key, LoginId id, int sessionsMax)
{
    public string Key { get; } = key;

    public LoginId Id { get; } = id;

    public int SessionsMax { get; } = sessionsMax;

    public bool IsReplaced
    {
        get => Volatile.Read(ref field);
        internal set => Volatile.Write(ref field, value);
    }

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

/// <summary>Identifies a login. <c>Position</c> orders a user's logins for the session limit, <c>AttemptOrder</c> one client's.</summary>
/// <param name="Stamp">When the session began; a client with an ID keeps it when it reconnects. 0 without a session limit.</param>
/// <param name="Attempt">The client (0 if it has no ID), and which of its connections this is: by number, then by arrival time.</param>
internal readonly record struct LoginId(long Stamp, ulong ProcessId, ClientAttempt Attempt = default)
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
