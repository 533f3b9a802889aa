using System.Numerics;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Publishes this node's <see cref="ReporterStatus"/> whenever it changes. The status tells the other reporters (the nodes that send events
/// to the same webhook or handler) what they must resend if this node disappears.
/// </summary>
internal sealed class StatusPublisher(
    ReportingClock clock,
    MemberHistory members,
    Stability stability,
    ReporterTable reporters,
    FollowedKeys keys,
    RecoveryWindows recovery,
    ResetPlan reset,
    EventDispatch dispatch,
    UnstableReports unstable
)
{
    public ReporterStatus? Last { get; private set; }

    /// <summary>Whether the first periodic <see cref="ReportingInput.Tick"/> has arrived.</summary>
    public bool HasTicked { get; set; }

    public void Publish(List<ReportingEffect> effects)
    {
        // A reset tells the webhook or handler to discard its state, and a join for every presence follows it. The status shows it as
        // pending until those joins are delivered, so that another reporter can repeat it.
        var oldest = dispatch.OldestSince;
        reset.ClearIfDelivered(oldest);

        // The others keep copies of this node's events, and would resend those of the last `behind` seconds. So it must be at least the age
        // of the oldest undelivered event. It is 0 below 5 s, and then doubled and rounded up to a power of two, so that the status rarely
        // changes. A stopping node announces it from 1 s on, because it has no later chance.
        var age = (ulong)(clock.Now - oldest ?? TimeSpan.Zero).TotalSeconds;
        var behind = age < (reporters.IsStopping ? 1UL : 5UL) ? 0 : (long)BitOperations.RoundUpToPowerOf2(2 * age);

        // A repair corrects what this node sent while another reporter was unreachable. It lasts until the corrections are delivered.
        var isDeliveringRepair = Last is { IsRepairing: true } && oldest <= recovery.RepairEndsAt;
        var status = new ReporterStatus
        {
            StartedAt = reporters.StartedAtUnix,
            Clock = clock.UnixNow,
            Round = stability.Round,
            View = stability.View,
            BehindSeconds = behind,
            IsNew = !HasTicked && behind == 0 && !reporters.IsStopping,
            ResetPendingSince = reset.PendingSince,
            IsRepairing = recovery.IsRepairing || isDeliveringRepair || keys.HasCorrections || dispatch.HasDroppedKeys,
            IsStopping = reporters.IsStopping,
            IsCoalescing = dispatch.IsCoalescing,
            Unstable = reporters.IsStopping ? unstable.Encode(stability, members, reporters) : null,
        };

        // The clock alone is no reason to publish, or an idle cluster would cause traffic.
        if (Last is null || status != Last with { Clock = status.Clock })
            effects.Add(new ReportingEffect.Register(status.ToMeta()));
        Last = status;
    }
}
