using PresenceTracker.Owners;

namespace PresenceTracker.Gateway;

/// <summary>
/// Exposes the tracker to actors through <see cref="TrackerMessage"/>. To avoid a bottleneck, results are piped directly to the sender,
/// and each subscription has its own actor.
/// </summary>
internal sealed class GatewayActor : ReceiveActor
{
    public const string Name = "presence-gateway";

    private readonly Tracker _tracker;
    private readonly Dictionary<(IActorRef Subscriber, TrackerMessage Request), Forwarding> _forwardings = [];

    public GatewayActor(Tracker tracker)
    {
        _tracker = tracker;
        Receive<TrackerMessage.Track>(m => Reply(sender => tracker.TrackAsync(m.Topic, m.Key, m.Owner ?? Owner.Actor(sender), m.Meta)));
        Receive<TrackerMessage.TrackOrUpdate>(m =>
            Reply(sender => tracker.TrackOrUpdateAsync(m.Topic, m.Key, m.Owner ?? Owner.Actor(sender), m.Meta))
        );
        Receive<TrackerMessage.Update>(m => Reply(sender => tracker.UpdateAsync(m.Topic, m.Key, m.Owner ?? Owner.Actor(sender), m.Meta)));
        Receive<ITypedWrite>(m => Reply(sender => m.WriteAsync(tracker, m.Owner ?? Owner.Actor(sender))));
        Receive<TrackerMessage.Untrack>(m => Reply(sender => tracker.UntrackAsync(m.Topic, m.Key, m.Owner ?? Owner.Actor(sender))));
        Receive<TrackerMessage.List>(m => Reply(_ => Task.FromResult(tracker.List(m.Topic))));
        Receive<TrackerMessage.Subscribe>(Subscribe);
        Receive<TrackerMessage.Unsubscribe>(m => Unsubscribe(new TrackerMessage.Subscribe(m.Topic)));
        Receive<TrackerMessage.SubscribeMessages>(Subscribe);
        Receive<TrackerMessage.UnsubscribeMessages>(m => Unsubscribe(new TrackerMessage.SubscribeMessages(m.Topic)));
        Receive<TrackerMessage.Publish>(m => PublishAsync(m).PipeTo(Sender, Self));
        Receive<Failed>(Fail);
        Receive<Ended>(ended => End(ended.Key));
    }

    // A failed subscription is not restarted.
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    private void Reply<TResult>(Func<IActorRef, Task<TResult>> call) => CallAsync(call, Sender).PipeTo(Sender, Self);

    // This and PublishAsync are async, so that a synchronous exception also reaches the sender.
    private static async Task<TResult> CallAsync<TResult>(Func<IActorRef, Task<TResult>> call, IActorRef sender) =>
        await call(sender).ConfigureAwait(false);

    private async Task PublishAsync(TrackerMessage.Publish m) =>
        await _tracker.PublishAsync(m.Topic, m.Name, m.Payload, m.Sender).ConfigureAwait(false);

    private void Subscribe(TrackerMessage request)
    {
        if (Owner.WhyUnwatchable(Sender) is { } error)
        {
            Sender.Tell(new Status.Failure(error));
            return;
        }

        var key = (Sender, request);
        if (!_forwardings.TryGetValue(key, out var forwarding))
        {
            Start(key);
        }
        else if (forwarding.IsEnding)
        {
            forwarding.MustRestart = true;
        }
    }

    private void Unsubscribe(TrackerMessage request)
    {
        if (_forwardings.TryGetValue((Sender, request), out var forwarding))
        {
            forwarding.IsEnding = true;
            forwarding.MustRestart = false;
            Context.Stop(forwarding.Actor);
        }
    }

    private void Start((IActorRef Subscriber, TrackerMessage Request) key)
    {
        var actor = Context.ActorOf(
            Props.Create(() => new ForwardingActor(_tracker, key.Subscriber, key.Request)).WithDeploy(Deploy.Local)
        );
        _forwardings[key] = new Forwarding(Context.WatchWith(actor, new Ended(key)));
    }

    /// <summary>Reports the failure. If the subscriber then subscribes again, that is not treated as a duplicate.</summary>
    private void Fail(Failed failed)
    {
        if (_forwardings.TryGetValue((failed.Subscriber, failed.Request), out var forwarding))
            forwarding.IsEnding = true;
        failed.Subscriber.Tell(failed.Failure, Self);
    }

    private void End((IActorRef Subscriber, TrackerMessage Request) key)
    {
        _forwardings.Remove(key, out var forwarding);
        if (forwarding!.MustRestart)
        {
            // Start only now, so that no diff of the old subscription arrives after the new snapshot.
            Start(key);
        }
    }

    /// <summary>A subscription has failed, and its actor stops.</summary>
    internal sealed record Failed(IActorRef Subscriber, TrackerMessage Request, Status.Failure Failure);

    private sealed record Ended((IActorRef Subscriber, TrackerMessage Request) Key);

    private sealed class Forwarding(IActorRef actor)
    {
        public IActorRef Actor { get; } = actor;

        public bool IsEnding { get; set; }

        /// <summary>Whether the subscriber subscribed again before this forwarding had ended.</summary>
        public bool MustRestart { get; set; }
    }
}
