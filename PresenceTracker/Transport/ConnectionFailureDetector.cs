using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using PresenceTracker.Load;

namespace PresenceTracker.Transport;

#pragma warning disable RS0030 // Akka.Remote's own detector uses the system clock too.

/// <summary>
/// Tells Akka.Remote when to close a silent connection. It works like <see cref="DeadlineFailureDetector"/>, but waits longer while this
/// process reads late. A stalled node could not open another connection, so its peers would mark it down.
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
        _receivedAt is not { } at || TimeProvider.System.GetElapsedTime(at) < _timeout + _load.Latest.SilenceAllowance;

    public override bool IsMonitoring => _receivedAt is not null;

    public override void HeartBeat() => _receivedAt = TimeProvider.System.GetTimestamp();
}
