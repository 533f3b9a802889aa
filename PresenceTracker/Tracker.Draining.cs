using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker;

// The steps before a hosted node leaves: the endpoints move their clients to other nodes (the drain), and it withdraws its presences.
public sealed partial class Tracker
{
    // Added to leave graces during a drain, so that none runs out before the node leaves. No drain takes this long.
    private static readonly TimeSpan UntilNodeLeaves = TimeSpan.FromDays(1);

    // Not disposed, because it has no timer.
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _withdrawn = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Canceled when a graceful shutdown begins: before the node moves its clients to other nodes, and before it leaves the cluster. A
    /// callback can still send them a message, whereas the host's <c>ApplicationStopping</c> comes after they have moved.
    /// </summary>
    /// <remarks>The shutdown waits for the callbacks, so they must not block. Their exceptions are logged.</remarks>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Set by the endpoints. Starts the drain once, if needed, and waits for it. Never fails; the token ends it early.</summary>
    internal Func<CancellationToken, Task> DrainAsync { get; set; } = _ => Task.CompletedTask;

    /// <summary>Whether a drain has begun. It stays true until the node has stopped.</summary>
    internal bool IsDraining { get; set; }

    /// <summary>Whether the node is draining, or its host is shutting down.</summary>
    internal bool IsShuttingDown => IsDraining || HostShutdown is { Started.IsCancellationRequested: true };

    /// <summary>Like <see cref="IsReady"/>, but also true while the node drains.</summary>
    internal bool IsInSync => _runtime.IsReady && !Withdrawn.IsCompleted;

    /// <summary>Completes if <see cref="WithdrawAsync"/> does. A node that stops quickly leaves without that step.</summary>
    internal Task Withdrawn => _withdrawn.Task;

    /// <summary>Raised before this node's presences end on other nodes, which waits for the returned tasks. May be raised twice.</summary>
    internal event Func<Task>? Departing;

    /// <inheritdoc cref="MembershipInput.WithdrawalRequested"/>
    private async Task WithdrawAsync()
    {
        await RaiseAsync(Departing).ConfigureAwait(false);
        _runtime.OnWithdrawn();
        _runtime.TellUnlessStopped(Part.Coordinator, new MembershipInput.WithdrawalRequested());
        _withdrawn.TrySetResult();
    }

    /// <summary>Runs the callbacks of <see cref="Stopping"/>, unless they have already run.</summary>
    internal void NotifyStopping()
    {
        try
        {
            _stopping.Cancel();
        }
        catch (AggregateException failures)
        {
            Background.ReportFailure(nameof(Stopping), failures);
        }
    }

    /// <summary>Lets no leave grace of this node run out in the next seconds, because clients are waiting to be admitted.</summary>
    internal void HoldForAdmission() => _shards.ReportClientsWaiting();

    /// <summary>Marks presences as disconnected because their clients are about to move, with a grace that outlasts the drain.</summary>
    internal Task HoldForMoveAsync(IEnumerable<PresenceId> presences) =>
        _shards.WriteAsync(
            [.. presences.Select(id => new WriteOperation.Disconnect(id, ExtraGrace: UntilNodeLeaves))],
            CancellationToken.None
        );
}
