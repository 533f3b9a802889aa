using PresenceTracker.Protocol.Gossip;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// A presence stays listed for its leave grace after its connection breaks. This class counts a pause of this process, such as a long
/// garbage collection, against that time: a connection that is found lost just after a pause broke during it. If its grace started only
/// then, its user would reappear on the nodes that had marked this one down.
/// </summary>
internal sealed class PausedLeaveGraces(PresenceSet set)
{
    private GossipEffect.EndLeaveGraces? _pause;
    private bool _hasFoundLostConnection;

    /// <summary>Ends the disconnected presences whose whole leave grace is no longer than the pause.</summary>
    public void OnResumed(GossipEffect.EndLeaveGraces pause)
    {
        _pause = pause;
        set.EndLeaveGraces(pause.Duration);
    }

    /// <summary>Starts the leave grace of a lost connection, or ends its presence if the pause has used that grace up.</summary>
    public TrackResult Disconnect(WriteOperation.Disconnect lost, MonotonicTime now)
    {
        if (_pause is { } pause && now < pause.Until && set.GetLocal(lost.Id)?.LeaveGrace + lost.ExtraGrace <= pause.Duration)
        {
            _hasFoundLostConnection = true;
            return set.Untrack(lost.Id, RemovalCause.ConnectionLost);
        }

        return set.Disconnect(lost.Id, now + lost.ExtraGrace);
    }

    /// <summary>Call after each batch of writes. While lost connections turn up, it delays peers from listing our users again.</summary>
    public void ReportProgress(List<ReplicationEffect> effects)
    {
        if (_hasFoundLostConnection)
            effects.Add(new ReplicationEffect.TellGossip(new GossipInput.LostConnectionFound()));
        _hasFoundLostConnection = false;
    }
}
