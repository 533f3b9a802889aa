using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Removals;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>
/// Forwards lease renewals, kicks and refreshes to the node that holds the presence (its holder), and serves such requests from others.
/// <see cref="LeasesPart"/> does that work, and calls <see cref="Execute"/> only for I/O: sending, logs, metrics and local events.
/// </summary>
internal sealed class LeaseActor(NodeRuntime runtime) : PeerActor(runtime, Part.Leases)
{
    private readonly LeasesPart _part = new(runtime.LeaseOptions, runtime.StartedAs, runtime.Settings.ShardCount, runtime.Refs.Next)
    {
        Clock = runtime.LeaseClock,
        Removals = new RemovalsPart(
            runtime.LeaseOptions,
            runtime.StartedAs,
            runtime.Settings.ShardCount,
            runtime.LeaseClock,
            runtime.Removals,
            runtime.Unresponsive
        ),
    };

    protected override void OnReceive(object message)
    {
        if (message is LeaseEnvelope envelope)
        {
            CountReceived(envelope.From, envelope.Bytes);
            message = new LeaseInput.MessageReceived(envelope.From, envelope.Message);
        }

        if (ValidateMessageType(message))
            _part.Receive(message, this);
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case LeaseEffect.SendMessage(var to, var message):
                Send(to, new LeaseEnvelope(Runtime.Directory.Self, message));
                break;
            case LeaseEffect.ServeHolder(var to, _, var call):
                Log.HolderRequestReceived(to, call.Action, call.Ids.Length);
                break;
            case OwnersDisconnected({ Action: HolderAction.Remove } call):
                Runtime.Events.RaisePresencesRemoved(call);
                break;
            case OwnersDisconnected(var call):
                // Use the thread pool, because the handlers that close the connections may be slow.
                ThreadPool.UnsafeQueueUserWorkItem(Runtime.Events.RemoveConnections, call, preferLocal: false);
                break;
            case RemovalApplied applied:
                OnApplied(applied);
                break;
            case SignOutDue signOut:
                ThreadPool.UnsafeQueueUserWorkItem(Runtime.Events.RaiseSignedOut, signOut, preferLocal: false);
                break;
            case ReauthorizationDue reauthorization:
                ThreadPool.UnsafeQueueUserWorkItem(Runtime.Events.RaiseReauthorization, reauthorization, preferLocal: false);
                break;
            case LeaseEffect.RequestCompleted completed:
                Runtime.Metrics.LeaseForwarded(completed.Outcome);
                break;
            case LeaseEffect.ReportLeaseEndsDropped(var count):
                Runtime.Metrics.LeaseEndsForgotten(count);
                break;
            case LeaseEffect.ReportViolation(var violation, var from):
                Runtime.Metrics.Violated(violation.ToString(), from);
                break;
            case HolderRequestFailed(var from, var count, var fault):
                Log.PeerRequestFailed(from, count, fault.ToException()?.Message);
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    private void OnApplied(RemovalApplied applied)
    {
        var action = applied.Record.Disconnects ? HolderAction.Disconnect : HolderAction.Remove;
        if (applied is { From: { } from, Ended.IsEmpty: false })
            Log.HolderRequestReceived(from, action, applied.Ended.Length);
        if (applied.Record.Disconnects)
            ThreadPool.UnsafeQueueUserWorkItem(Runtime.Events.RemoveConnections, applied, preferLocal: false);
        else
            Runtime.Events.RaisePresencesRemoved(new HolderCall(action, applied.Ended, applied.Record.Reason));
        Runtime.Events.RaiseRemovalApplied(applied);
    }
}
