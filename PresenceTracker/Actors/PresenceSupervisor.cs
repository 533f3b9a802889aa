using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using PresenceTracker.Messages;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Reading;
using PresenceTracker.Subscriptions;
using PresenceTracker.Transport;

namespace PresenceTracker.Actors;

/// <summary>
/// Starts the actors of a node, routes membership changes to them through <see cref="CoordinatorPart"/>, and restarts a crashed shard.
/// A crash of any other actor stops the node with an error, because that actor's state cannot be rebuilt.
/// </summary>
internal sealed class PresenceSupervisor : PartActor
{
    private readonly NodeOptions _options;
    private readonly CoordinatorPart _part;
    private readonly ILogger _log = Context.GetLogger().AsLogger();
    private readonly MembershipLog _membershipLog = new(Context.System);
    private IActorRef[] _shards = [];
    private Func<TrackerStoppedException>? _createStopException;

    public PresenceSupervisor(NodeRuntime runtime, NodeOptions options)
        : base(runtime, Part.Coordinator)
    {
        _options = options;
        _part = new CoordinatorPart(runtime.Directory, runtime.Settings.ShardCount);
    }

    protected override void PreStart()
    {
        Runtime[Part.Coordinator] = Self;
        Runtime[Part.Owners] = Start(Props.Create(() => new OwnerWatchActor(Runtime)), "owner-watch");
        Runtime[Part.Publisher] = Start(Props.Create(() => new DiffPublisher(Runtime)), "diff-publisher");
        Runtime[Part.Leases] = Start(Props.Create(() => new LeaseActor(Runtime)), LeaseActor.Name);
        Runtime[Part.Delivery] = Start(
            Props.Create(() => new DeliveryActor(Runtime)),
            DeliveryActor.Name,
            PresenceConfig.MessageDispatcher(Context.System.Settings.Config)
        );
        Runtime[Part.Bans] = Start(Props.Create(() => new BansActor(Runtime)), BansActor.Name);
        Runtime[Part.LastSeen] = Start(Props.Create(() => new LastSeenActor(Runtime)), LastSeenActor.Name);
        Runtime[Part.Logins] = Start(Props.Create(() => new LoginsActor(Runtime)), "logins");
        Runtime[Part.Monitor] = Start(Props.Create(() => new ReplicaMonitorActor(Runtime, _options)), ReplicaMonitorActor.Name);
        Start(Props.Create(() => new LegacyPathActor()), LegacyPathActor.Name);
        Runtime.ActorsStarted.TrySetResult();
    }

    protected override void OnReceive(object message)
    {
        if (message is Terminated stopped)
        {
            Stop(_createStopException ?? StopExceptions.ForTermination(stopped.ActorRef));
        }
        else if (message is Failing(var reason))
        {
            RecordFailure(() => new TrackerStoppedException(reason));
        }
        else if (ValidateMessageType(message))
        {
            _part.Receive(message, this);
        }
    }

    protected override void PreRestart(Exception reason, object message)
    {
        _createStopException = StopExceptions.ForCrash(Self, reason);
        base.PreRestart(reason, message);
    }

    protected override void PostRestart(Exception reason) => Context.Stop(Self);

    protected override void PostStop() => Runtime.MarkStopped(_createStopException);

    protected override SupervisorStrategy SupervisorStrategy() =>
        new OneForOneStrategy(exception =>
        {
            if (Array.IndexOf(_shards, Sender) is var shard and >= 0)
            {
                _part.ShardCrashed(shard, this);
                return Directive.Restart;
            }

            _createStopException = StopExceptions.ForCrash(Sender, exception);
            return Directive.Stop;
        });

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case CoordinatorEffect.StartParts start:
                StartParts(start);
                break;
            case CoordinatorEffect.RestartShard(var shard, var cause):
                ((IInternalActorRef)_shards[shard]).Restart(cause);
                break;
            case CoordinatorEffect.ShardStaysDown(var shard):
                _log.ShardDown(shard);
                Runtime.ShardStaysDown(shard);
                Tell(Part.Publisher, new PublisherMessages.ShardStaysDown(shard));
                break;
            case GossipEffect.BecameSynced synced:
                LogReady(synced.Alone);
                Tell(Part.Delivery, new DeliveryCommand.Synced());
                Runtime.BecameSynced();
                break;
            case CoordinatorMessage.LeaveSent:
                Context.Stop(Self);
                break;
            case MembershipEffect.StopNode stop:
                Stop(StopExceptions.Of(stop.Cause));
                break;
            case MembershipEffect change:
                ApplyMembership(change);
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    // This is the only warning about discovered nodes that do not answer. A node that expects no peers gets no warning, because isAlone is
    // false for it.
    private void LogReady(bool isAlone)
    {
        var self = Runtime.Directory.Self.Address;
        if (isAlone)
        {
            _log.NodeReadyAlone(self);
        }
        else
        {
            _log.NodeReady(self);
        }
    }

    private void ApplyMembership(MembershipEffect change)
    {
        _membershipLog.Write(change);
        Runtime.Apply(change);
        if (change is MembershipEffect.IncarnationRaised(_, var self))
        {
            _log.IncarnationRaised(self.Address, self);
        }
    }

    private void StartParts(CoordinatorEffect.StartParts start)
    {
        var self = start.Self;
        Runtime[Part.Heartbeat] = Start(
            Props.Create(() => new HeartbeatActor(Runtime, self, _options.Gossip, _options.Seed)),
            HeartbeatActor.Name
        );
        Runtime[Part.Overlay] = Start(
            Props.Create(() => new OverlayActor(Runtime, self, _options.Topology, _options.Seed)),
            OverlayActor.Name
        );
        _shards = [.. start.Shards.Select(shard => Start(ShardActor.PropsOf(Runtime, shard), $"shard-{shard.Shard}"))];
        Runtime.ShardsStarted(_shards);
    }

    private void Stop(Func<TrackerStoppedException> createException)
    {
        RecordFailure(createException);
        Context.Stop(Self);
    }

    private void RecordFailure(Func<TrackerStoppedException> createException)
    {
        _createStopException ??= createException;
        _log.TrackerStopping(_createStopException().Reason);
    }

    private IActorRef Start(Props props, string name, string? dispatcher = null) =>
        Context.Watch(Context.ActorOf(props.WithDeploy(Deploy.Local).WithDispatcher(dispatcher ?? _options.Dispatcher), name));

    /// <summary>The node is about to leave although no shutdown was requested.</summary>
    public sealed record Failing(string Reason);
}
