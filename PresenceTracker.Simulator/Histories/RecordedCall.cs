namespace PresenceTracker.Simulator.Histories;

/// <summary>One call for a lease, as its caller saw it. A property is null if the call does not write it.</summary>
/// <param name="Description">Names the call and its node in a failure message.</param>
/// <param name="Returned">Null if the caller got no response, so that the call can take effect at any later time.</param>
internal sealed record RecordedCall(string Description, TimeSpan Began, TimeSpan? Returned)
{
    /// <summary>Whether the lease outlasts the run: false for an end, a removal, and a renewal with a short duration.</summary>
    public bool? IsListed { get; init; }

    public string? Meta { get; init; }

    public bool? IsInvisible { get; init; }

    /// <summary>Whether the call is an end or a removal.</summary>
    public bool IsEnd { get; init; }

    /// <summary>Whether the call has failed, so that it need not take effect.</summary>
    public bool HasFailed { get; init; }

    public override string ToString() =>
        $"{Description} from {Began.TotalMilliseconds:F3} to {Returned?.TotalMilliseconds:F3} ms{(HasFailed ? " (failed)" : "")}";
}

/// <summary>A presence of a lease, as a node shows it.</summary>
internal sealed record ShownLease(string Meta, bool IsInvisible);
