namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// The presences of one shard, as an observed-remove set (a CRDT). Each node writes only its own replica, and numbers its operations. The
/// number of the operation that wrote an entry is the entry's dot. For each replica, the set stores the live entries by dot, and the
/// context: the number up to which all operations are applied. A removal names the dots that it deletes, so there are no tombstones.
/// </summary>
/// <remarks>
/// Not thread-safe. Each write updates the stored <c>Replicas</c>, and the <c>Listing</c>: what readers see, published by
/// <see cref="CompleteBatch"/>. The two can differ: a presence whose connection or node is lost is <em>held</em>, or still listed, for its
/// leave grace. Two kinds of presence compete, and the loser ends automatically. A <em>lease</em> expires by itself and can move to another
/// node: the highest <em>term</em> (takeover count) wins. Among the connections (<em>attempts</em>) of one client, the latest wins.
/// </remarks>
internal sealed class PresenceSet
{
    private readonly PresenceSetOptions _options;
    private readonly ReplicaState _self;
    private readonly LogBudget _budget = new();
    private readonly List<PresenceId> _endedAutomatically = [];

    /// <param name="version">The initial version of the topic views: the last one before the shard restarted, if it did.</param>
    public PresenceSet(ReplicaId self, PresenceSetOptions options, ulong version = 0)
    {
        _options = options;
        Self = self;
        Listing = new Listing(self, version, EndAutomatically);
        _self = new ReplicaState(self, _budget, isShown: true);
        Replicas = new ReplicaTable(_self, Listing, _budget, options);
    }

    /// <summary>The replica that this set writes: this node's presences in the current run of the shard.</summary>
    public ReplicaId Self { get; }

    internal ReplicaTable Replicas { get; }

    internal Listing Listing { get; }

    /// <summary>The sequence of the last local operation.</summary>
    public ulong Context => _self.Context;

    /// <summary>The sequence of the last local operation that was sent to the peers; null for a set that sends nothing.</summary>
    internal ulong? FlushedTo { get; set; }

    internal IEnumerable<Presence> Local => _self.Entries.Between(0, ulong.MaxValue);

    internal IEnumerable<PresenceId> LocalLeases => Local.Where(presence => presence.Term > 0).Select(presence => presence.Id);

    /// <summary>The lowest context from which the log can still supply deltas of the local replica.</summary>
    internal ulong OwnLogStart => _self.Log.Start;

    internal long LogBytes => _budget.Bytes;

    private ulong UnflushedOperations => Context - (FlushedTo ?? Context);

    /// <summary>How much of a replica this set has; null if membership has not announced the replica.</summary>
    public PullPosition? PositionOf(ReplicaId replica) => Replicas.Get(replica)?.Known.Position;

    /// <summary>
    /// The latest version of a replica for which this set has every presence. It trails the context during a catch-up, because a page
    /// omits the presences that a later page updates.
    /// </summary>
    public ulong CompleteVersionOf(ReplicaId replica)
    {
        if (Replicas.Get(replica) is not { } state)
            return 0;

        return state.IsSettled ? state.Context : Math.Min(state.Context, state.SettledAt);
    }

    /// <summary>Returns the local presence with this id, even if it is in its leave grace.</summary>
    public Presence? GetLocal(PresenceId id) => _self.Get(id);

    /// <summary>
    /// Returns the term for a lease that this node takes over or creates. It is above every known term of the same topic, key and owner,
    /// including those of presences that are stored but not listed.
    /// </summary>
    public int NextTerm(PresenceId id)
    {
        var highest = Math.Max(Replicas.HighestTermOf(id), Listing.NewestOf(id)?.Term ?? 0);

        // Real takeovers never reach this limit. The check prevents an overflow if a peer sends the maximum term.
        return highest == int.MaxValue ? highest : highest + 1;
    }

    /// <summary>
    /// Lists a presence of this node. If the owner already tracks the key in the topic, this cancels a running leave grace. The presence
    /// then gets the requested visibility and meta in one step, so that the meta of an invisible presence is never listed.
    /// </summary>
    /// <remarks>
    /// If it loses to another node's lease, it ends in the same batch. If it loses to a later connection of its client, nothing is written,
    /// and the status is <see cref="TrackStatus.NotTracked"/>. <see cref="ChangeBatch.EndedAutomatically"/> reports both cases.
    /// </remarks>
    /// <param name="term">For a lease that is new here, <see cref="NextTerm"/> or its term before a crash. Otherwise 0.</param>
    /// <param name="trackedAt">See <see cref="Presence.TrackedAt"/>.</param>
    public TrackResult Track(WriteOperation.Track track, int term = 0, TimeSpan trackedAt = default)
    {
        if (_self.Get(track.Id) is { } existing)
        {
            return TrackAgain(existing, track, trackedAt);
        }

        var presence = new Presence(Self, NextSequence(), track.Id, track.Ref, track.Meta, track.LeaveGrace, term)
        {
            SinceUnixSeconds = track.Since,
            IsInvisible = track.IsInvisible == true,
            LoginStamp = track.LoginStamp,
            Attempt = track.Attempt,
            TrackedAt = trackedAt,
            Place = track.Place,
            Stamps = StampsOf(track.Id, term),
            Timing = TimingOf(track.Id, term),
        };
        if (Listing.HasLaterAttemptThan(presence))
        {
            _endedAutomatically.Add(track.Id);
            return new TrackResult(TrackStatus.NotTracked, null);
        }

        _self.Insert(presence);
        CompleteOperation(presence.Dot);
        Listing.Join(presence);
        return new TrackResult(TrackStatus.Tracked, track.Ref);
    }

    /// <summary>
    /// Gives a presence of this node a new meta and ref (version id). A structurally equal meta changes nothing, unless the leave grace
    /// differs. A running leave grace continues, because the update may have been in flight when the connection broke.
    /// </summary>
    /// <param name="expectedRef">If not null, the ref that the presence must still have.</param>
    /// <param name="leaveGrace">If not null, the new leave grace.</param>
    public TrackResult Update(PresenceId id, string @ref, Meta meta, string? expectedRef = null, TimeSpan? leaveGrace = null) =>
        Update(id, @ref, meta, expectedRef, leaveGrace, place: default);

    /// <param name="place">If set, the presence's new place in its room.</param>
    internal TrackResult Update(PresenceId id, string @ref, Meta meta, string? expectedRef, TimeSpan? leaveGrace, RoomPlace place)
    {
        if (_self.Get(id) is not { } existing)
        {
            return new TrackResult(TrackStatus.NotTracked, null);
        }

        if (expectedRef is not null && expectedRef != existing.Ref)
        {
            return new TrackResult(TrackStatus.Conflict, existing.Ref);
        }

        // A presence stores its grace in whole milliseconds, so truncate before comparing.
        var grace = TimeSpan.FromMilliseconds((long)(leaveGrace ?? existing.LeaveGrace).TotalMilliseconds);
        var keepsPlace = !place.IsSet || place == existing.Place;
        var changesOnlyMeta = keepsPlace && grace == existing.LeaveGrace;
        if (changesOnlyMeta && existing.Meta.StructurallyEquals(meta))
            return new TrackResult(TrackStatus.Unchanged, existing.Ref);

        return Replace(existing, @ref, meta, grace, place: place);
    }

    /// <summary>Makes a presence of this node invisible or visible. A running leave grace continues.</summary>
    internal TrackResult SetInvisible(WriteOperation.SetInvisible change)
    {
        if (_self.Get(change.Id) is not { } existing)
            return new TrackResult(TrackStatus.NotTracked, null);

        if (existing.IsInvisible == change.IsInvisible)
            return new TrackResult(TrackStatus.Unchanged, existing.Ref);

        return ToggleVisibility(existing, change.Ref, existing.Meta, existing.LeaveGrace, change.Since);
    }

    /// <summary>Republishes a presence of this node. It gets a new ref and keeps its meta.</summary>
    public TrackResult Refresh(PresenceId id, string @ref) =>
        _self.Get(id) is { } existing
            ? Replace(existing, @ref, existing.Meta, existing.LeaveGrace)
            : new TrackResult(TrackStatus.NotTracked, null);

    /// <summary>Writes a lease of this node again with its current stamps and timing. Readers see no change.</summary>
    internal void Republish(Presence own) => Replace(own, own.Ref, own.Meta, own.LeaveGrace);

    /// <summary>Gives a lease of this node a higher term and this content.</summary>
    internal TrackResult Rewrite(Presence own, string @ref, LeaseRegisters content, int term)
    {
        var result =
            content.IsInvisible == own.IsInvisible
                ? Replace(own, @ref, content.Meta, own.LeaveGrace, term: term)
                : ToggleVisibility(own, @ref, content.Meta, own.LeaveGrace, content.Since, term);
        Listing.ReplaceOrphans(_self.Get(own.Id)!);
        return result;
    }

    /// <summary>Ends a presence of this node. A moderator's removal also unlists another node's presence if that is held.</summary>
    /// <param name="text">The reason text for <see cref="RemovalCause.Removed"/>; null otherwise.</param>
    /// <param name="endedAt">When a caller has ended the lease, if the peers should remember that.</param>
    public TrackResult Untrack(PresenceId id, RemovalCause cause, string? text = null, LeaseStamp? endedAt = null)
    {
        if (_self.Get(id) is not { } existing)
        {
            if (cause == RemovalCause.Removed)
                Listing.RemoveHeld(id, Replicas.ShownWith(id), text);
            return new TrackResult(TrackStatus.NotTracked, null);
        }

        LogUntrack(existing, cause, text, endedAt);
        Listing.Leave(existing, Removal.ReasonOf(cause), text);
        return new TrackResult(TrackStatus.Untracked, null);
    }

    /// <summary>
    /// Holds (keeps listing) a presence whose connection broke, until its leave grace ends or another presence of the same topic and key
    /// appears. Without a grace the presence ends immediately. A repeated call changes nothing: the grace runs from the first call.
    /// </summary>
    public TrackResult Disconnect(PresenceId id, MonotonicTime now)
    {
        if (_self.Get(id) is not { } existing)
        {
            return new TrackResult(TrackStatus.NotTracked, null);
        }

        if (existing.LeaveGrace <= TimeSpan.Zero)
        {
            return Untrack(id, RemovalCause.ConnectionLost);
        }

        if (!Listing.IsInLeaveGrace(existing))
        {
            Listing.Hold(existing, now);
        }

        return new TrackResult(TrackStatus.Tracked, existing.Ref);
    }

    /// <summary>Ends the disconnected presences of this node whose whole leave grace is at most this long.</summary>
    internal void EndLeaveGraces(TimeSpan graceMax)
    {
        foreach (var held in Listing.HeldOf(Self.Node).Where(held => held.LeaveGrace <= graceMax && Listing.IsInLeaveGrace(held)))
            EndAutomatically(held.Id, RemovalCause.ConnectionLost);
    }

    /// <summary>Returns the replica if changes can be applied to it now.</summary>
    /// <remarks>
    /// A replica is unknown until membership announces it. It counts as unknown too while it is hiding: a lost node's entries are being
    /// unlisted in batches, from the highest dot down, so a new entry with a low dot would be listed and then unlisted again.
    /// </remarks>
    internal ReplicaState? AcceptingReplica(ReplicaId id) =>
        Replicas.Get(id) is { Visibility.Direction: not VisibilityDirection.Hiding } replica ? replica : null;

    /// <summary>Applies a message with another node's changes.</summary>
    /// <param name="now">
    /// The current time. A replaced presence stays listed briefly from then on, until its successor arrives or
    /// <see cref="Listing.CompleteDelayedLeaves"/> ends it. With null, it leaves immediately.
    /// </param>
    public ApplyVerdict Apply(ReplicaChanges changes, MonotonicTime? now = null)
    {
        if (changes.Replica == Self)
        {
            return changes.AsOf > _self.Context ? ApplyVerdict.OwnReplica : ApplyVerdict.Stale;
        }

        if (AcceptingReplica(changes.Replica) is not { } replica)
        {
            return ApplyVerdict.UnknownReplica;
        }

        if (!changes.IsWellFormed(_options.ShardCount))
        {
            return ApplyVerdict.Malformed;
        }

        if (changes.AsOf <= replica.Context)
        {
            return ApplyVerdict.Stale;
        }

        // Messages that arrive out of order leave separate ranges of known dots, and the number of those ranges is limited.
        if (!replica.Known.HasRoomFor(changes.From))
        {
            return ApplyVerdict.TooScattered;
        }

        new ChangesMerge(replica, Listing, now).Apply(changes);
        Replicas.ContextMoved(replica);
        Replicas.TrimLogs(UnflushedOperations);
        return replica.IsCaughtUp ? ApplyVerdict.Applied : ApplyVerdict.Incomplete;
    }

    /// <summary>Up to <paramref name="partsMax"/> messages that a peer at this position lacks; empty if nothing here is newer.</summary>
    public ImmutableArray<ReplicaChanges> Serve(ReplicaId replica, PullPosition position, int partsMax) =>
        Replicas.Get(replica) is { } state ? ChangesBuilder.Build(state, position, _options.MessageBytesMax, partsMax) : [];

    /// <summary>The local operations after <paramref name="from"/>, to be pushed; empty if the log no longer has them all.</summary>
    public ImmutableArray<ReplicaChanges> OwnOperationsAfter(ulong from) =>
        from < _self.Log.Start
            ? []
            : ChangesBuilder.Build(_self, new PullPosition(from, 0, 0), _options.MessageBytesMax, partsMax: int.MaxValue);

    /// <summary>Ends the batch and returns what it changed for readers.</summary>
    public ChangeBatch CompleteBatch()
    {
        var batch = Listing.CompleteBatch();
        if (_endedAutomatically.Count > 0)
        {
            batch = batch with { EndedAutomatically = [.. _endedAutomatically] };
            _endedAutomatically.Clear();
        }

        return batch;
    }

    private TrackResult TrackAgain(Presence existing, WriteOperation.Track track, TimeSpan trackedAt)
    {
        // The owner has connected again, or repeated its track, which an earlier removal must not undo. An upsert does not count,
        // because that is also how owners change their metas.
        var wasInLeaveGrace = Listing.Release(existing);
        if (wasInLeaveGrace || !track.OrUpdate)
            existing.TrackedAt = trackedAt;

        var changesVisibility = track.IsInvisible is { } isInvisible && isInvisible != existing.IsInvisible;
        if (!track.OrUpdate && !changesVisibility)
            return new TrackResult(TrackStatus.AlreadyTracked, existing.Ref);

        var meta = track.OrUpdate ? track.Meta : existing.Meta;
        var updatesLease = track.OrUpdate && track.IsLease;
        var grace = updatesLease ? track.LeaveGrace : existing.LeaveGrace;
        if (changesVisibility)
            return ToggleVisibility(existing, track.Ref, meta, grace, track.Since, place: track.Place);

        // The connection sent its client ID only after it was tracked, so rewrite the presence with that ID, even if the meta is equal.
        var addsClientId = track.Attempt.Client != 0 && existing.Attempt.Client == 0;
        if (addsClientId)
            return Replace(existing, track.Ref, meta, grace, login: track, place: track.Place);

        return Update(track.Id, track.Ref, meta, expectedRef: null, grace, track.Place);
    }

    private TrackResult Replace(
        Presence existing,
        string @ref,
        Meta meta,
        TimeSpan leaveGrace,
        WriteOperation.Track? login = null,
        int? term = null,
        RoomPlace place = default
    )
    {
        var id = existing.Id;
        var presence = new Presence(Self, NextSequence(), id, @ref, meta, leaveGrace, term ?? existing.Term)
        {
            Stamps = StampsOf(id, existing.Term),
            Timing = TimingOf(id, existing.Term),
            SinceUnixSeconds = existing.SinceUnixSeconds,
            IsInvisible = existing.IsInvisible,
            LoginStamp = login?.LoginStamp ?? existing.LoginStamp,
            Attempt = login?.Attempt ?? existing.Attempt,
            TrackedAt = existing.TrackedAt,
            Place = place.IsSet ? place : existing.Place,
        };
        _self.Remove(existing);
        _self.Insert(presence);
        _self.Log.Append(new Removal(presence.Dot, existing.Dot, RemovalCause.Updated));
        CompleteOperation(presence.Dot);
        Listing.Update(existing, presence);
        return new TrackResult(TrackStatus.Updated, @ref);
    }

    /// <summary>
    /// Logs an untrack and a track instead of an update, so that peers see an ordinary leave or join. The join time is new, because the
    /// old one would reveal that the user was there before.
    /// </summary>
    private TrackResult ToggleVisibility(
        Presence existing,
        string @ref,
        Meta meta,
        TimeSpan leaveGrace,
        long since,
        int? term = null,
        RoomPlace place = default
    )
    {
        LogUntrack(existing, RemovalCause.Untracked, text: null, endedAt: null);
        var toggled = new Presence(Self, NextSequence(), existing.Id, @ref, meta, leaveGrace, term ?? existing.Term)
        {
            Stamps = StampsOf(existing.Id, existing.Term),
            Timing = TimingOf(existing.Id, existing.Term),
            SinceUnixSeconds = since,
            IsInvisible = !existing.IsInvisible,
            LoginStamp = existing.LoginStamp,
            Attempt = existing.Attempt,
            TrackedAt = existing.TrackedAt,
            Place = place,
        };
        _self.Insert(toggled);
        Listing.Update(existing, toggled);
        CompleteOperation(toggled.Dot);
        return new TrackResult(TrackStatus.Updated, @ref);
    }

    private void LogUntrack(Presence presence, RemovalCause cause, string? text, LeaseStamp? endedAt)
    {
        var sequence = NextSequence();
        _self.Remove(presence);
        _self.Log.Append(new Removal(sequence, presence.Dot, cause) { Text = text, EndTicks = endedAt?.TicksMin ?? 0 });
        CompleteOperation(sequence);
    }

    private void EndAutomatically(PresenceId id, RemovalCause cause)
    {
        Untrack(id, cause);
        _endedAutomatically.Add(id);
    }

    private LeaseStamps StampsOf(PresenceId id, int term) => HolderOf(term)?.StampsOf(id) ?? default;

    private LeaseTiming TimingOf(PresenceId id, int term) => HolderOf(term)?.TimingOf(id) ?? default;

    // Only a lease has a term.
    private ILeaseHolder? HolderOf(int term) => term > 0 ? Listing.Holder : null;

    private ulong NextSequence() => _self.Context + 1;

    private void CompleteOperation(ulong sequence)
    {
        _self.Known.MarkKnown(sequence - 1, sequence, sequence, isDelta: true);
        _self.LatestVersion = sequence;
        Replicas.TrimLogs(UnflushedOperations);
    }
}
