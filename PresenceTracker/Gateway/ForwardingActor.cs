namespace PresenceTracker.Gateway;

/// <summary>
/// Forwards one subscription to an actor, with the gateway as the sender: a snapshot and diffs, or topic messages. After each
/// <see cref="Window"/> items, it waits until the subscriber has processed them. If the subscription overflows meanwhile, diffs are
/// merged and messages are dropped.
/// </summary>
internal sealed class ForwardingActor : ReceiveActor
{
    /// <summary>The maximum number of forwarded items in the subscriber's mailbox.</summary>
    internal const int Window = 64;

    private readonly CancellationTokenSource _stopping = new();
    private int _inFlight;

    /// <param name="request">The subscriber's Subscribe or SubscribeMessages request.</param>
    public ForwardingActor(Tracker tracker, IActorRef subscriber, TrackerMessage request)
    {
        Receive<Next>(next =>
        {
            subscriber.Tell(next.Item, Context.Parent);
            if (++_inFlight < Window)
            {
                next.Forwarded.SetResult();
                return;
            }

            // Every actor replies to Identify automatically, in mailbox order, so the reply acknowledges the window.
            _inFlight = 0;
            subscriber.Tell(new Identify(next), Self);
        });
        Receive<ActorIdentity>(answer => ((Next)answer.MessageId).Forwarded.SetResult());
        Receive<Status.Failure>(failure =>
        {
            Context.Parent.Tell(new GatewayActor.Failed(subscriber, request, failure));
            Context.Stop(Self);
        });
        Receive<Terminated>(_ => Context.Stop(Self));
        Context.Watch(subscriber);
        ForwardAsync(tracker, request, Self, _stopping.Token).PipeTo(Self);
    }

    protected override void PostStop() => _stopping.Cancel();

    /// <summary>Reads the subscription, and waits until each item has been forwarded before it reads the next.</summary>
    private static async Task ForwardAsync(Tracker tracker, TrackerMessage request, IActorRef self, CancellationToken cancellationToken)
    {
        try
        {
            if (request is TrackerMessage.SubscribeMessages(var topic))
            {
                var messages = await tracker.SubscribeMessagesAsync(topic, cancellationToken).ConfigureAwait(false);
                await using var lifetime = messages.ConfigureAwait(false);
                await SendAsync(request).ConfigureAwait(false);
                await foreach (var message in messages.Messages(cancellationToken).ConfigureAwait(false))
                    await SendAsync(message).ConfigureAwait(false);
            }
            else if (request is TrackerMessage.Subscribe subscribe)
            {
                var changes = await tracker.SubscribeAsync(subscribe.Topic, cancellationToken).ConfigureAwait(false);
                await using var lifetime = changes.ConfigureAwait(false);
                await SendAsync(changes.TakeSnapshot()).ConfigureAwait(false);
                await foreach (var diff in changes.ReadBatchedAsync(cancellationToken).ConfigureAwait(false))
                    await SendAsync(diff).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The subscriber has stopped or unsubscribed.
        }

        Task SendAsync(object item)
        {
            var forwarded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            self.Tell(new Next(item, forwarded), ActorRefs.NoSender);
            return forwarded.Task.WaitAsync(cancellationToken);
        }
    }

    private sealed record Next(object Item, TaskCompletionSource Forwarded);
}
