namespace PresenceTracker.EndToEndTests.Partitions;

/// <summary>The condition that both sides must reach before a partition heals.</summary>
public enum PartitionLength
{
    /// <summary>Each side has made more changes than its operation logs hold. The partition may still be undetected.</summary>
    UntilChanged,

    /// <summary>Each side has also marked the other down.</summary>
    UntilDown,

    /// <summary>Each side has also purged the other.</summary>
    UntilRemoved,
}
