using PresenceTracker.Messages;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Subscriptions;

namespace PresenceTracker;

// The steps of a graceful shutdown. NodeLifecycle defines its phases, and ShutdownTimeouts its time limits.
public sealed partial class Tracker
{
    // Added to leave graces during a drain, so that none runs out before the node leaves. No drain takes this long.
    private static readonly TimeSpan UntilNodeLeaves = TimeSpan.FromDays(1);

    /// <summary>
    /// Canceled when a graceful shutdown begins: before the node moves its clients to other nodes, and before it leaves the cluster. A
    /// callback can still send them a message, whereas the host's <c>ApplicationStopping</c> comes after they have moved.
    /// </summary>
    /// <remarks>The shutdown waits for the callbacks, so they must not block. Their exceptions are logged.</remarks>
    public CancellationToken Stopping => Lifecycle.Stopping;

    /// <summary>Set by the endpoints. Starts the drain once, if needed, and waits for it. Never fails; the token ends it early.</summary>
    internal Func<CancellationToken, Task> DrainAsync { get; set; } = _ => Task.CompletedTask;

    /// <summary>Like <see cref="IsReady"/>, but also true while the node drains.</summary>
    internal bool IsInSync => _runtime.IsReady && !Lifecycle.Withdrawn.IsCompleted;

    /// <summary>Raised before this node's presences end on other nodes, which waits for the returned tasks. May be raised twice.</summary>
    internal event Func<Task>? Departing;

    /// <summary>Raised before a graceful leave, which waits for the returned tasks.</summary>
    internal event Func<Task>? Leaving;

    /// <summary>
    /// Leaves the cluster gracefully and stops the tracker. Other nodes remove this node's presences with the reason
    /// <see cref="LeaveReason.NodeLeft"/>. A presence that has a leave grace (time for its user to reconnect) is removed after that time,
    /// or within 60 seconds while this node's users are arriving on other nodes. Any other is removed immediately, except the
    /// leases that <see cref="PresenceTrackerOptions.LeaseHandover"/> moves to another node first.
    /// </summary>
    /// <remarks>After closing the store, waits up to 3 seconds for peers to acknowledge messages and last-seen times.</remarks>
    public async Task LeaveAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        NotifyStopping();
        if (Lifecycle.TryEnterLeaving())
        {
            await BeginDepartureAsync().ConfigureAwait(false);

            // The handlers go next, because the application can still publish messages while they run.
            await RaiseAsync(Departing + Leaving).ConfigureAwait(false);
            if (_runtime.Shards.IsCompleted)
            {
                // A message handler that blocks must not prevent the shutdown.
                var sent = _earlyMessages.FlushAsync().WaitAsync(MessageExchange.Options.DrainWaitMax, SystemClock, CancellationToken.None);
                await sent.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await Task.WhenAll(_runtime.Messages.DrainAsync(), _runtime.LastSeen.HandOverAsync(_supervisor)).ConfigureAwait(false);
            _supervisor.Tell(new MembershipInput.LeaveRequested(), ActorRefs.NoSender);
        }

        await Task.WhenAll(Lifecycle.Terminated, Stopped).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Leaves the cluster during host shutdown, after the client connections have closed. Readers get time to be cancelled by the host
    /// first: see <see cref="ShutdownAwareReads"/>.
    /// </summary>
    /// <param name="clock">The host's clock.</param>
    /// <param name="workEnded">If this takes longer, the node withdraws its presences, and leaves only when it completes.</param>
    internal async Task LeaveWithHostAsync(TimeProvider clock, Task? workEnded = null)
    {
        NotifyStopping();
        if (!Lifecycle.IsLeaving)
            Lifecycle.HostClock ??= clock;

        await (Lifecycle.Host?.CloseServerAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        if (workEnded is { IsCompleted: false } && !Lifecycle.IsLeaving && !Lifecycle.Terminated.IsCompleted)
        {
            await WithdrawAsync().ConfigureAwait(false);
            await Task.WhenAny(workEnded, Lifecycle.Terminated).ConfigureAwait(false);
        }

        await LeaveAsync(CancellationToken.None).ConfigureAwait(false);
    }

    private static Task RaiseAsync(Func<Task>? handlers) =>
        Task.WhenAll(handlers?.GetInvocationList().Cast<Func<Task>>().Select(handler => handler()) ?? []);

    private Task BeginDepartureAsync()
    {
        if (_runtime.Shards.IsCompletedSuccessfully)
            _runtime.TellUnlessTerminated(Part.Heartbeat, new GossipInput.Departing());
        return _leaseHandover.RunAsync();
    }

    /// <inheritdoc cref="MembershipInput.WithdrawalRequested"/>
    private async Task WithdrawAsync()
    {
        await BeginDepartureAsync().ConfigureAwait(false);
        await RaiseAsync(Departing).ConfigureAwait(false);
        _runtime.Store?.OnWithdrawn();
        _runtime.TellUnlessTerminated(Part.Coordinator, new MembershipInput.WithdrawalRequested());
        Lifecycle.EnterWithdrawn();
    }

    /// <summary>Runs the callbacks of <see cref="Stopping"/>, unless they have already run.</summary>
    internal void NotifyStopping()
    {
        try
        {
            Lifecycle.EnterStopping();
        }
        catch (AggregateException failures)
        {
            Background.ReportFailure(nameof(Stopping), failures);
        }
    }

    /// <summary>Ends a running drain early, or skips it if it has not begun. Does not wait for the drain to end.</summary>
    /// <remarks>Like every call of <see cref="DrainAsync"/>, this makes the endpoints call <see cref="NotifyStopping"/>.</remarks>
    internal void InterruptDrain() => _ = DrainAsync(new CancellationToken(canceled: true));

    /// <summary>Lets no leave grace of this node run out in the next seconds, because clients are waiting to be admitted.</summary>
    internal void HoldForAdmission() => _shards.ReportClientsWaiting();

    /// <summary>Marks presences as disconnected because their clients are about to move, with a grace that outlasts the drain.</summary>
    internal Task HoldForMoveAsync(IEnumerable<PresenceId> presences) =>
        _shards.WriteAsync(
            [.. presences.Select(id => new WriteOperation.Disconnect(id, ExtraGrace: UntilNodeLeaves))],
            CancellationToken.None
        );
}
