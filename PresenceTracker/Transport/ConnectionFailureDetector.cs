using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using PresenceTracker.Load;

namespace PresenceTracker.Transport;

#pragma warning disable RS0030 // Akka.Remote's own detector uses the system clock too.

/// <summary>
/// Tells Akka.Remote when to close a silent connection. It works like <see cref="DeadlineFailureDetector"/>, but waits longer while this
/// process reads late, or while either end may be paused. Such a node could not open another connection before its peers mark it down.
/// </summary>
internal sealed class ConnectionFailureDetector : FailureDetector
{
    private readonly ProcessLoad _load = ProcessLoad.Shared;
    private readonly TimeSpan _timeout;
    private long? _receivedAt;

    /// <summary>Akka.Remote requires this signature.</summary>
    public ConnectionFailureDetector(Config config, EventStream _) =>
        _timeout = config.GetTimeSpan("acceptable-heartbeat-pause") + config.GetTimeSpan("heartbeat-interval");

    public override bool IsAvailable =>
        _receivedAt is not { } at || TimeProvider.System.GetElapsedTime(at) < _timeout + AllowanceOf(_load.Latest);

    public override bool IsMonitoring => _receivedAt is not null;

    public override void HeartBeat() => _receivedAt = TimeProvider.System.GetTimestamp();

    // The two ends can pause one after the other. Akka.Remote does not say whose connection this is, so any peer's stall counts.
    private static TimeSpan AllowanceOf(LoadSample load) =>
        TimeSpan.FromTicks(Math.Max(load.SilenceAllowance.Ticks, load.ExpectsPauses ? 2 * DelayProbe.PauseMax.Ticks : 0));
}
