using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Removals;

/// <summary>
/// A node of 0.14 sends and expects a reauthorization or a sign-out as a request to disconnect a presence that does not exist. Its key is
/// the user, and its owner names the command. Delete this class when 0.14 is no longer the previous release.
/// </summary>
internal static class PreviousReleaseCommands
{
    private const uint Release = 14;

    // These cannot collide with a real owner id, which always contains a colon.
    private const string ReauthorizeOwner = "rights";
    private const string SignOutPrefix = "out-";

    /// <summary>Whether the peer can pass on a lost node's reauthorizations and sign-outs.</summary>
    public static bool CanInherit(RemovalPeer peer) => peer.Release > Release;

    /// <summary>Returns the request that must precede the records, whose acknowledgement then covers it. Null if none is needed.</summary>
    /// <remarks>Commands from before the peer joined are left out, because it would take an old sign-out for a new one.</remarks>
    public static LeaseMessage.HolderRequest? RequestFor(RemovalPeer peer, IEnumerable<RemovalCall> records, LeaseClock clock)
    {
        if (peer.Release > Release)
            return null;

        var ids = records.Where(record => !record.EndsPresences && record.Began > peer.MetAt).Select(IdOf).ToImmutableArray();
        return ids.IsEmpty ? null : new(Token: 0, new HolderCall(HolderAction.Disconnect, ids) { Began = clock.Next() });
    }

    /// <summary>Returns the effects of the commands in a peer's request.</summary>
    public static IEnumerable<object> EffectsOf(HolderCall call)
    {
        foreach (var (_, user, owner) in call.Ids.Where(id => !id.Owner.Contains(':')))
        {
            if (owner == ReauthorizeOwner)
                yield return new ReauthorizationDue(user);
            if (owner.StartsWith(SignOutPrefix, StringComparison.Ordinal))
                yield return new SignOutDue(user, owner[SignOutPrefix.Length..], Age: TimeSpan.Zero);
        }
    }

    private static PresenceId IdOf(RemovalCall record)
    {
        var owner = record.Action == RemovalAction.SignOut ? SignOutPrefix + record.Reason : ReauthorizeOwner;
        return new PresenceId(ReservedTopics.Bans, record.Filter.Key!, owner);
    }
}
