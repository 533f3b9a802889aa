namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// Lifeguard §IV-A: estimates whether this node itself is slow or badly connected. Each sign of a local problem, such as being wrongly
/// suspected, or getting no reply from a member that it asked to probe another, raises the score. The higher the score, the more slowly the
/// node probes and the longer it waits for responses. Each successful probe lowers the score by one.
/// </summary>
internal sealed class LocalHealth(int max)
{
    /// <summary>The score plus one: the factor by which the period and the probe timeout are longer than usual.</summary>
    public int Factor { get; private set; } = 1;

    public void Improve() => Factor = Math.Max(1, Factor - 1);

    public void Worsen(int by = 1) => Factor = Math.Min(max, Factor + by);
}
