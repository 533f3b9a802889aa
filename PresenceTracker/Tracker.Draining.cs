using PresenceTracker.Protocol.Replication;

namespace PresenceTracker;

// What the client endpoints need to move their connections to other nodes at shutdown.
public sealed partial class Tracker
{
    // A draining node lets no leave grace run out. No drain takes this long.
    private static readonly TimeSpan UntilNodeLeaves = TimeSpan.FromDays(1);

    /// <summary>Starts the drain if it is needed and has not begun, and waits for it. Never fails; the token ends it early.</summary>
    internal Func<CancellationToken, Task> DrainAsync { get; set; } = _ => Task.CompletedTask;

    /// <summary>Whether a drain has begun. It stays true until the node has stopped.</summary>
    internal bool IsDraining { get; set; }

    /// <summary>Whether the node is draining, or its host is shutting down.</summary>
    internal bool IsShuttingDown => IsDraining || HostShutdown is { Started.IsCancellationRequested: true };

    /// <summary>Like <see cref="IsReady"/>, but also true while the node drains.</summary>
    internal bool IsInSync => _runtime.IsReady;

    /// <summary>Starts the leave grace of presences whose clients are about to move.</summary>
    internal Task HoldForMoveAsync(IEnumerable<PresenceId> presences) =>
        _shards.WriteAsync(
            [.. presences.Select(id => new WriteOperation.Disconnect(id, ExtraGrace: UntilNodeLeaves))],
            CancellationToken.None
        );

    internal Task RepublishAsync(IEnumerable<PresenceId> presences, TimeSpan leaveGrace) =>
        _shards.WriteAsync(
            [.. presences.Select(id => new WriteOperation.Refresh(id, _runtime.Refs.Next(), leaveGrace))],
            CancellationToken.None
        );
}
