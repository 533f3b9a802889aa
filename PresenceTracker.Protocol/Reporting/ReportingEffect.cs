namespace PresenceTracker.Protocol.Reporting;

/// <summary>An action that the caller of <see cref="ReportingCore"/> must execute. The set of subtypes is closed.</summary>
/// <remarks>A reporter is a node that sends events to the receiver, a webhook or handler that the cluster shares.</remarks>
internal closed record ReportingEffect
{
    private ReportingEffect() { }

    /// <summary>Deliver the events, and answer with <see cref="ReportingInput.BatchCompleted"/>.</summary>
    /// <param name="IsRetry">Whether the events replace ones whose delivery failed. Such a batch gets one attempt.</param>
    public sealed record Send(int Shard, IReadOnlyList<KeyEvent> Events, bool IsRetry) : ReportingEffect;

    /// <summary>Deliver a reset, and answer with <see cref="ReportingInput.ResetCompleted"/>.</summary>
    /// <param name="Before">The receiver must discard events from before this Unix time, in ms. A join for each presence follows.</param>
    /// <param name="IsRetry">Whether it replaces a reset whose delivery failed. Such a reset gets one attempt.</param>
    public sealed record SendReset(long Before, ResetCause Cause, bool IsRetry) : ReportingEffect;

    /// <summary>Publish this node's status to the other reporters, as the meta of a presence. Only the latest meta matters.</summary>
    public sealed record Register(Meta Meta) : ReportingEffect;

    /// <summary>Connect to a suspected reporter's port, and send <see cref="ReportingInput.PortClosed"/> if that is refused.</summary>
    public sealed record Probe(string Address) : ReportingEffect;

    /// <summary>The send queue is full, so this many events were merged. Only the overall change of their topic will be sent.</summary>
    public sealed record Coalesced(int Count) : ReportingEffect;

    /// <summary>The receiver keeps failing on this key while it accepts others, so the key is no longer retried.</summary>
    public sealed record KeyAbandoned(string Topic, string Key) : ReportingEffect;
}

/// <summary>Why a node must reset the receiver's whole list of keys (users), instead of resending only the keys that are wrong.</summary>
internal enum ResetCause
{
    /// <summary>No other reporter was running when this one started.</summary>
    FirstReporter,

    /// <summary>A reporter ended with undelivered events or keys still to resend, and this node has no copy of them.</summary>
    BacklogLost,

    /// <summary>A reporter crashed or stayed unreachable, so it may have reported changes that no other node has seen.</summary>
    ReporterLost,

    /// <summary>A reporter became reachable after a reset that lacked the presences on its side of a network partition.</summary>
    ClustersMerged,

    /// <summary>More keys were affected than fit into <see cref="ReportingOptions.BytesMax"/>.</summary>
    TooManyKeys,

    /// <summary>A reporter with a faster clock has joined. The receiver may have ignored events and resets with earlier times.</summary>
    ClockSkew,
}
