using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Sends this node's changes to its peers. An idle node sends each delta at once. A node with a backlog collects the deltas of all its
/// shards, and sends each peer one frame, because a message costs far more CPU time than a change in it. The frame is sent when the node
/// has worked off its backlog, and at the latest after <see cref="FrameInterval"/>.
/// </summary>
/// <remarks>In a large cluster, the node broadcasts its changes through a few neighbors instead, and only the shards batch them.</remarks>
internal sealed class PushSender(GossipState state)
{
    public static readonly TimeSpan FrameInterval = TimeSpan.FromMilliseconds(40);

    private readonly List<ReplicaChanges> _collected = [];

    // The size of each delta that is being sent.
    private readonly List<int> _sizes = [];
    private int _collectedBytes;
    private ulong? _timer;
    private MonotonicTime _intervalEnd;
    private bool _isDeparting;

    public void OnLocalChange(GossipInput.LocalChange change, GossipStep step)
    {
        if (!state.Options.PushEnabled)
            return;

        if (state.Peers.Neighbors is not null)
        {
            Flush(step);
            step.Effects.AddRange(change.Deltas.Select(delta => new GossipEffect.Publish(delta)));
            return;
        }

        if (state.Peers.Count == 0)
            return;

        var mayWait = change.HasBacklog && !_isDeparting;
        if (!mayWait && _collected.Count == 0)
        {
            Send(change.Deltas.AsSpan(), fitsInFrame: false, step);
            return;
        }

        foreach (var delta in change.Deltas)
            Collect(delta, step);

        // The first change after a quiet interval never waits. Later ones check the time, because the timer can be late.
        if (!mayWait)
            Flush(step);
        else if (_timer is null || step.Now >= _intervalEnd)
            BeginInterval(step);
    }

    /// <summary>Stops collecting, so that the announcement of the node's departure does not overtake its last changes.</summary>
    public void OnDeparting(GossipStep step)
    {
        _isDeparting = true;
        Flush(step);
    }

    public void TimerFired(ulong token, GossipStep step)
    {
        if (token != _timer)
            return;

        _timer = null;
        if (_collected.Count > 0)
            BeginInterval(step);
    }

    /// <summary>Sends what has been collected to each peer that is not suspect, as far as its flow control window has room.</summary>
    public void Flush(GossipStep step)
    {
        if (_collected.Count == 0)
            return;

        Send(DeltaGroups.Join(_collected), fitsInFrame: true, step);
        _collected.Clear();
        _collectedBytes = 0;
    }

    private void Send(ReadOnlySpan<ReplicaChanges> deltas, bool fitsInFrame, GossipStep step)
    {
        state.InFlight.OnSent(step.Now);
        _sizes.Clear();
        foreach (var delta in deltas)
            _sizes.Add(ChangesSize.Of(delta));

        for (var i = 0; i < state.Peers.Count; i++)
        {
            if (state.Peers[i] is { IsSuspect: false } peer)
                SendTo(peer, deltas, asFrame: fitsInFrame && deltas.Length > 1, step);
        }
    }

    private void SendTo(Peer peer, ReadOnlySpan<ReplicaChanges> deltas, bool asFrame, GossipStep step)
    {
        var frame = asFrame ? ImmutableArray.CreateBuilder<GossipMessage.Push>(deltas.Length) : null;
        for (var i = 0; i < deltas.Length && peer.Window.Reserve(_sizes[i], step.Now) is > 0 and var number; i++)
        {
            var push = new GossipMessage.Push(number, deltas[i]);
            if (frame is null)
                step.Send(peer.Id, push);
            else
                frame.Add(push);
        }

        if (frame is { Count: > 0 })
            step.Send(peer.Id, new GossipMessage.PushFrame(frame.DrainToImmutable()));
    }

    private void BeginInterval(GossipStep step)
    {
        Flush(step);
        _intervalEnd = step.Now + FrameInterval;
        _timer = step.Schedule(new GossipTimer.FrameDue(state.Tokens.Next()), FrameInterval);
    }

    private void Collect(ReplicaChanges delta, GossipStep step)
    {
        var bytes = ChangesSize.Of(delta);
        if (_collectedBytes + bytes > state.Options.FrameBytesMax || _collected.Count == GossipMessage.PushFrame.PushesMax)
            Flush(step);
        _collected.Add(delta);
        _collectedBytes += bytes;
    }
}
