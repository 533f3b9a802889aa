namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// The receiver's side of flow control for the pushes (messages with new changes) from one peer. It cumulatively acknowledges the pushes
/// that the shards have handled. Shards finish in any order, so the acknowledgement stops before the lowest unhandled push.
/// </summary>
/// <remarks>
/// Messages between two nodes stay in order, so a skipped number means that the push is lost. A number that does not increase means that
/// the sender has forgotten this node and counts from 1 again.
/// </remarks>
internal sealed class PushReceipts(GossipOptions options, NodeId from, TokenSource tokens)
{
    // More pushes than the sender's flow control window can hold, even if all have the minimum size.
    private const int UnhandledMax = 8_192;

    private readonly SortedList<ulong, int> _unhandled = [];
    private ulong _highest;
    private ulong _acknowledged;
    private int _handledBytes;
    private ulong? _timer;

    private ulong Acknowledgeable => _unhandled.Count == 0 ? _highest : _unhandled.GetKeyAtIndex(0) - 1;

    /// <summary>Whether a push before this one is lost: numbers have no gaps, and messages between two nodes stay in order.</summary>
    public bool HasGapBefore(ulong number) => number > _highest && number - _highest > 1;

    /// <returns>False if the push is invalid. Nothing changes in that case.</returns>
    public bool Receive(ulong number, int bytes)
    {
        if (number == 0 || (_unhandled.Count >= UnhandledMax && number > _highest))
        {
            return false;
        }

        if (number <= _highest)
            Restart();
        _highest = number;
        _unhandled.Add(number, bytes);
        return true;
    }

    /// <summary>A shard is done with the push.</summary>
    public void Handle(ulong number, GossipStep step)
    {
        if (!_unhandled.Remove(number, out var bytes))
        {
            return;
        }

        _handledBytes += bytes;
        if (Acknowledgeable <= _acknowledged)
        {
            return;
        }

        if (_handledBytes >= GossipOptions.AckBytesMax)
        {
            Send(step);
        }
        else if (_timer is null)
        {
            _timer = step.Schedule(new GossipTimer.AckDue(from, tokens.Next()), options.AckDelay);
        }
    }

    /// <summary>
    /// The sender still awaits the acknowledgement of its last push, <paramref name="lastPush"/>. Any push that has not arrived is lost.
    /// </summary>
    public void OnAckRequested(ulong lastPush, GossipStep step)
    {
        if (lastPush == 0)
        {
            return;
        }

        if (lastPush < _highest)
            Restart();
        _highest = lastPush;
        if (Acknowledgeable > 0)
        {
            // Acknowledge even if nothing is new, because the last acknowledgement may have been lost.
            Send(step);
        }
    }

    public void TimerFired(ulong token, GossipStep step)
    {
        if (token == _timer)
            Send(step);
    }

    private void Restart()
    {
        _unhandled.Clear();
        _acknowledged = 0;
        _handledBytes = 0;
        _timer = null;
    }

    private void Send(GossipStep step)
    {
        _timer = null;
        _handledBytes = 0;
        _acknowledged = Acknowledgeable;
        step.Send(from, new GossipMessage.PushAck(_acknowledged));
    }
}
