namespace PresenceTracker.Simulator.Histories;

/// <summary>A fault that was injected into a node, or into the link between two nodes.</summary>
/// <param name="Other">For a link fault, the node at the other end.</param>
/// <param name="Span">From the start of the fault until the node was ready again or the link had healed.</param>
internal sealed record Disturbance(DisturbanceKind Kind, int Node, int? Other, Span Span)
{
    /// <summary>The time that all nodes get to recover after a fault has ended.</summary>
    public static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(5);

    // A crash must be detected, whereas a graceful shutdown is announced.
    private static readonly TimeSpan CrashDetectionTime = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan LeaveDetectionTime = TimeSpan.FromSeconds(3);

    /// <summary>Whether the node handed its leases over before it stopped.</summary>
    public bool IsGracefulStop => Kind == DisturbanceKind.TerminateAndRestart;

    /// <summary>When the other nodes must have removed the stopped node's presences. Null if the fault did not stop the process.</summary>
    public TimeSpan? DetectionDeadline =>
        Kind switch
        {
            DisturbanceKind.KillAndRestart or DisturbanceKind.KillAndRestartLate => Span.From + CrashDetectionTime,
            DisturbanceKind.TerminateAndRestart => Span.From + LeaveDetectionTime,
            _ => null,
        };

    /// <summary>The time during which clients may notice the fault.</summary>
    public Span EffectSpan => Span with { To = Span.To + RecoveryTime };

    /// <summary>The time during which the node's presences may be listed although they were ended elsewhere.</summary>
    public Span StalePresenceSpan => DetectionDeadline is { } gone && gone > EffectSpan.To ? Span with { To = gone } : EffectSpan;

    /// <summary>Whether the fault affects one of these nodes, or a link between two of them.</summary>
    public bool IsAmong(IReadOnlySet<int> nodes) => nodes.Contains(Node) && (Other is null || nodes.Contains(Other.Value));

    public override string ToString() => $"{Kind} {Node}{(Other is null ? "" : $"-{Other}")} {Span}";
}

/// <summary>The faults of a run that checks what clients see.</summary>
public enum DisturbanceKind
{
    /// <summary>SIGKILL, followed by an immediate restart.</summary>
    KillAndRestart,

    /// <summary>SIGKILL, followed by a delayed restart.</summary>
    KillAndRestartLate,

    /// <summary>SIGTERM and a restart, as in a rolling upgrade.</summary>
    TerminateAndRestart,

    /// <summary>The process is paused.</summary>
    Suspend,

    /// <summary>Connections between two nodes are reset, and new ones are refused.</summary>
    ResetLink,

    /// <summary>Traffic between two nodes is silently dropped.</summary>
    BlackholeLink,

    /// <summary>Traffic between one node and all others is silently dropped.</summary>
    Isolate,

    /// <summary>The Redis server that connects the nodes fails over. The history has one such fault for each node.</summary>
    Failover,
}
