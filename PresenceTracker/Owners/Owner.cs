using System.Globalization;
using PresenceTracker.Configuration;

namespace PresenceTracker.Owners;

/// <summary>Determines the lifetime of a presence. An owner is an actor, a connection or a lease. Immutable.</summary>
public abstract record Owner
{
    /// <summary>
    /// The owner of the presences with which the nodes that send events to a webhook or handler register in
    /// <see cref="ReservedTopics.Handlers"/>.
    /// </summary>
    internal static readonly Owner Reporter = new ConnectionOwner("presence handler");

    private Owner() { }

    /// <summary>The owner's id in the form <c>kind:name</c>, as it appears in <see cref="Protocol.Presences.Presence.Owner"/>.</summary>
    public abstract string Id { get; }

    /// <summary>Null unless the owner came from <see cref="UntilDisposed"/>.</summary>
    internal ConnectionLifetime? Lifetime { get; init; }

    internal bool HasEnded => Lifetime is { Token.IsCancellationRequested: true };

    /// <summary>Creates an owner whose presences are removed when the actor stops.</summary>
    /// <exception cref="RemoteOwnerException">
    /// The actor is on another node. The tracker does not watch remote actors; use a lease instead.
    /// </exception>
    /// <exception cref="UnwatchableActorException">
    /// The actor cannot be watched: it is <c>ActorRefs.Nobody</c>, dead letters, or the temporary sender of an <c>Ask</c>.
    /// </exception>
    public static Owner Actor(IActorRef actor)
    {
        ArgumentNullException.ThrowIfNull(actor);
        return WhyUnwatchable(actor) is { } error ? throw error : new ActorOwner(actor);
    }

    /// <summary>
    /// Creates an owner for a connection. After you call <see cref="Tracker.ConnectionLost"/>, the connection's presences stay listed for
    /// their leave grace, which gives the user time to reconnect, and are then removed.
    /// </summary>
    /// <param name="connectionId">An id that is unique among the connections of this node.</param>
    public static Owner Connection(string connectionId)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        return new ConnectionOwner(connectionId);
    }

    /// <summary>
    /// Creates an owner for a <c>using</c> statement in the method that serves a connection, such as a WebSocket or a gRPC stream. Disposal
    /// starts the leave grace of its presences, and ends its logins. Later track calls change nothing, and return
    /// <see cref="Protocol.Replication.TrackStatus.NotTracked"/>.
    /// </summary>
    /// <remarks>
    /// Each call creates another owner, with a unique connection id, so keep the result. It converts to <see cref="Connection"/> of the id
    /// that <see cref="Tracker.ConnectionRemoved"/> reports.
    /// </remarks>
    /// <param name="aborted">Ends the owner before its disposal. For example, pass <c>HttpContext.RequestAborted</c>.</param>
    public static DisposableOwner UntilDisposed(CancellationToken aborted = default) => new(aborted);

    /// <summary>
    /// Returns the owner of an existing presence, so that you can update or untrack it:
    /// <c>tracker.UntrackAsync(presence.Topic, presence.Key, Owner.Of(presence))</c>.
    /// </summary>
    /// <remarks>
    /// If another node holds the presence, this works only for leases. The returned owner can track new presences only if it is a
    /// connection, because a presence does not record the lease duration or the actor reference.
    /// </remarks>
    public static Owner Of(Presence presence)
    {
        ArgumentNullException.ThrowIfNull(presence);
        var id = presence.Owner;
        return LeaseOwner.IsId(id) ? LeaseOwner.Of(id, LeaseOwner.DurationMin) with { IsFromPresence = true }
            : ConnectionOwner.IsId(id) ? ConnectionOwner.Of(id)
            : new ActorIdOwner(id);
    }

    /// <summary>
    /// Creates a lease: an owner whose presence expires unless it is renewed. To renew it, track the presence again within
    /// <paramref name="duration"/>, with the same lease name, on any node. It outlives a node that stops or crashes.
    /// </summary>
    /// <param name="duration">The lease duration, from 1 second to 24 hours.</param>
    /// <param name="name">Distinguishes several leases of the same key in one topic.</param>
    /// <exception cref="LimitExceededException">The duration is out of range.</exception>
    public static Owner Lease(TimeSpan duration, string name = "http")
    {
        ArgumentNullException.ThrowIfNull(name);
        if (duration < LeaseOwner.DurationMin || duration > LeaseOwner.DurationMax)
        {
            var allowed = $"{LeaseOwner.DurationMin:c} to {LeaseOwner.DurationMax:c}";
            throw new LimitExceededException("lease", $"{duration:c}", allowed, nameof(duration));
        }

        return new LeaseOwner(duration, name);
    }

    /// <summary>Parses a lease's duration, such as <c>30s</c>, <c>5 min</c>, <c>1m30s</c>, <c>00:00:30</c> or <c>PT30S</c>.</summary>
    /// <exception cref="LimitExceededException">The duration cannot be parsed, or is out of range.</exception>
    internal static TimeSpan ParseLeaseDuration(string duration)
    {
        ArgumentNullException.ThrowIfNull(duration);
        return TimeText.Parse(duration) is { } time && time >= LeaseOwner.DurationMin && time <= LeaseOwner.DurationMax
            ? time
            : throw new LimitExceededException(
                "lease",
                duration,
                $"a duration between {TimeText.Write(LeaseOwner.DurationMin)} and {TimeText.Write(LeaseOwner.DurationMax)}, "
                    + "for example 30s, 5m or 00:00:30",
                option: nameof(duration)
            );
    }

    /// <returns>Null if the tracker can watch the actor.</returns>
    internal static PresenceException? WhyUnwatchable(IActorRef actor) =>
        actor switch
        {
            IActorRefScope { IsLocal: false } => new RemoteOwnerException(actor),
            MinimalActorRef => new UnwatchableActorException(actor),
            _ => null,
        };

    internal sealed record ActorOwner(IActorRef Ref) : Owner
    {
        public const string Prefix = "actor:";

        public override string Id { get; } =
            Prefix + Ref.Path.ToStringWithoutAddress() + "#" + Ref.Path.Uid.ToString(CultureInfo.InvariantCulture);
    }

    internal sealed record ConnectionOwner(string ConnectionId) : Owner
    {
        public const string Prefix = "connection:";

        public override string Id { get; } = Prefix + ConnectionId;

        public static bool IsId(string ownerId) => ownerId.StartsWith(Prefix, StringComparison.Ordinal);

        public static ConnectionOwner Of(string ownerId) => new(ownerId[Prefix.Length..]);

        // The lifetime is not part of the identity.
        public bool Equals(ConnectionOwner? other) => Id == other?.Id;

        public override int GetHashCode() => StringComparer.Ordinal.GetHashCode(Id);
    }

    /// <summary>An owning actor that is known only by its id, as read from a presence.</summary>
    internal sealed record ActorIdOwner(string OwnerId) : Owner
    {
        public override string Id => OwnerId;
    }

    internal sealed record LeaseOwner(TimeSpan Duration, string Name) : Owner
    {
        private const string Prefix = Protocol.Replication.WriteOperation.LeasePrefix;

        // Shorter leases would cause too much renewal traffic. Longer ones would no longer show that the owner is alive.
        public static readonly TimeSpan DurationMin = TimeSpan.FromSeconds(1);
        public static readonly TimeSpan DurationMax = TimeSpan.FromHours(24);

        public override string Id { get; } = Prefix + Name;

        /// <summary>
        /// Whether this owner came from <c>Owner.Of</c>. If so, <c>Duration</c> is a placeholder.
        /// </summary>
        public bool IsFromPresence { get; init; }

        /// <summary>Whether the caller has named no duration, so that <c>Duration</c> applies only to a new lease.</summary>
        public bool KeepsDuration { get; init; }

        /// <summary>Returns whether an owner id identifies a lease. Leases are the only owners that can move to another node.</summary>
        public static bool IsId(string ownerId) => ownerId.StartsWith(Prefix, StringComparison.Ordinal);

        /// <summary>Creates a lease owner from an existing lease's owner id and the specified duration.</summary>
        public static LeaseOwner Of(string ownerId, TimeSpan duration) => new(duration, ownerId[Prefix.Length..]);
    }
}
