namespace PresenceTracker.Simulator.Faults;

/// <summary>The faults that the simulator can inject. Each seed enables a random subset.</summary>
public enum FaultKind
{
    /// <summary>Up to 30% of messages are lost.</summary>
    Loss,

    /// <summary>Up to 50% of messages arrive twice.</summary>
    Duplication,

    /// <summary>Later messages overtake earlier ones of the same link.</summary>
    Reordering,

    /// <summary>Some links are many times slower than others.</summary>
    SkewedDelay,

    /// <summary>A link temporarily delays all its messages.</summary>
    Clog,

    /// <summary>The links of some nodes are clogged one after the other, and freed in another order.</summary>
    SwizzleClog,

    /// <summary>Two groups of nodes do not reach each other.</summary>
    Partition,

    /// <summary>One group of nodes can receive from the other, but cannot send to it.</summary>
    AsymmetricPartition,

    /// <summary>A partition that lasts longer than down nodes are kept.</summary>
    LongPartition,

    /// <summary>A process crashes, and a new one starts at its address immediately.</summary>
    RestartAtOnce,

    /// <summary>A process crashes, and a new one starts at its address later.</summary>
    RestartLate,

    /// <summary>A process crashes and is never restarted.</summary>
    CrashForGood,

    /// <summary>All processes crash at the same moment.</summary>
    CrashOfAll,

    /// <summary>The next process at an address starts with its wall clock set back.</summary>
    ClockSetBack,

    /// <summary>The next process at an address starts with its wall clock set forward.</summary>
    ClockSetForward,

    /// <summary>
    /// The wall clock jumps while a process is running. The fault is counted when the next process starts with that clock.
    /// </summary>
    ClockStep,

    /// <summary>Monotonic clocks run at different speeds.</summary>
    ClockDrift,

    /// <summary>A shard throws while handling a message, and restarts with a new epoch.</summary>
    ShardCrash,

    /// <summary>A process freezes and later resumes.</summary>
    Pause,

    /// <summary>A process handles every message and timer late.</summary>
    SlowNode,

    /// <summary>A process leaves gracefully; another one may follow at its address.</summary>
    GracefulLeave,

    /// <summary>A second process advertises the address of a running one.</summary>
    SharedAddress,

    /// <summary>Operation logs are so small that peers fall behind them.</summary>
    SmallLog,

    /// <summary>The message size limit is so small that deltas and catch-up transfers are split.</summary>
    SmallMessages,

    /// <summary>Links have so little bandwidth that messages queue up: those of one node, or those that a partition had blocked.</summary>
    SlowLink,

    /// <summary>The nodes leave and restart in turn, each soon after the previous one is ready. Such a run has no other fault.</summary>
    RollingRestart,
}
