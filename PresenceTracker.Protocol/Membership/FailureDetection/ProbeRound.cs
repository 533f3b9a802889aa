namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>One probe: its target, its helpers (the members asked to probe the target for this node), and their responses.</summary>
internal sealed class ProbeRound(ulong token, NodeId target)
{
    /// <summary>The token of an ack that a stalled node sends unasked. It answers any probe of that node.</summary>
    public const ulong Unsolicited = 0;

    private readonly SortedSet<string> _helpers = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _nacks = new(StringComparer.Ordinal);

    public ulong Token { get; } = token;

    public NodeId Target { get; } = target;

    /// <summary>Whether the target has answered, directly or through a helper.</summary>
    public bool IsAcknowledged { get; private set; }

    public bool HasHelpers => _helpers.Count > 0;

    /// <summary>How many helpers have sent no nack, the reply that says that the target has not answered them either.</summary>
    public int MissedNacks => _helpers.Count - _nacks.Count;

    public void AddHelper(string address) => _helpers.Add(address);

    /// <summary>Records an acknowledgement. Returns true if it is the first response to this probe.</summary>
    public bool Acknowledge(ulong replyToken, NodeId sender)
    {
        var matches =
            sender == Target ? replyToken == Token || replyToken == Unsolicited : replyToken == Token && _helpers.Contains(sender.Address);
        var isAnswer = !IsAcknowledged && matches;
        IsAcknowledged |= isAnswer;
        return isAnswer;
    }

    public void OnNack(ulong replyToken, string sender)
    {
        if (replyToken == Token && _helpers.Contains(sender))
            _nacks.Add(sender);
    }
}
