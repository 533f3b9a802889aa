using PresenceTracker.Actors;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Removals;

namespace PresenceTracker.Leases;

/// <summary>
/// Applies a removal to the live nodes of 0.13, which cannot read its record. This node catches up with each, and then sends it the ids of
/// its matching presences. Delete this class when 0.13 is no longer the previous release.
/// </summary>
internal sealed class OlderPeerRemovals(NodeRuntime runtime, LeaseForwarding forwarding)
{
    public async Task<RemovalOutcome> RemoveAsync(RemovalCall record)
    {
        var peers = runtime.Directory.LiveNodeEffects.Where(up => !RemovalPeer.Reads(up.Node)).Select(up => up.Node.Node).ToList();
        List<Task<RemovalOutcome>> ends = [];
        foreach (var step in CatchUpRequest.Steps(runtime.Unresponsive, record.Filter.Topic is { } topic ? [topic] : null, [.. peers]))
        {
            await forwarding.CatchUpAsync(step, CancellationToken.None).ConfigureAwait(false);
            ends.Add(EndAsync(record, step.Reached));
            peers.RemoveAll(step.Reached.Contains);
        }

        if (peers.Count > 0)
            ends.Add(EndAsync(record, peers));
        var silent = new RemovalOutcome(0, peers.FindAll(runtime.Unresponsive.IsUnreachable), IsStillListed: false);
        return RemovalOutcome.Sum([silent, .. await Task.WhenAll(ends).ConfigureAwait(false)]);
    }

    private async Task<RemovalOutcome> EndAsync(RemovalCall record, List<NodeId> peers)
    {
        var listed = runtime.ViewPairs.SelectMany(pair => pair.Find(record.Filter)).Where(one => peers.Contains(one.Node)).ToList();

        // A large request is split into several messages. The kick by user id must be in the first, before the client can reconnect.
        var kicks = record.KickedUser is { } user ? peers.ConvertAll(peer => UserConnections.ToDisconnect(peer, user)) : [];
        var action = record.Disconnects ? HolderAction.Disconnect : HolderAction.Remove;
        var call = new HolderCall(action, [], record.Reason) { Began = record.Began };
        var (count, silent) = await forwarding
            .SendToHoldersAsync(call, [.. kicks, .. listed], CancellationToken.None)
            .ConfigureAwait(false);
        return new RemovalOutcome(count, [.. silent], listed.Exists(one => silent.Contains(one.Node)));
    }
}
