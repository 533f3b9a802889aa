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
    private readonly Tracker _tracker;
    private readonly IActorRef _subscriber;
    private readonly TrackerMessage _request;
    private int _inFlight;

    /// <param name="request">The subscriber's Subscribe or SubscribeMessages request.</param>
    public ForwardingActor(Tracker tracker, IActorRef subscriber, TrackerMessage request)
    {
        _tracker = tracker;
        _subscriber = subscriber;
        _request = request;
        Receive<Next>(next =>
        {
            _subscriber.Tell(next.Item, Context.Parent);
            if (++_inFlight < Window)
            {
                next.Forwarded.SetResult();
                return;
            }

            // Every actor replies to Identify automatically, in mailbox order, so the reply acknowledges the window.
            _inFlight = 0;
            _subscriber.Tell(new Identify(next), Self);
        });
        Receive<ActorIdentity>(answer => ((Next)answer.MessageId).Forwarded.SetResult());
        Receive<Status.Failure>(failure =>
        {
            Context.Parent.Tell(new GatewayActor.Failed(_subscriber, _request, failure));
            Context.Stop(Self);
        });
        Receive<Terminated>(_ => Context.Stop(Self));
    }

    protected override void PreStart()
    {
        Context.Watch(_subscriber);
        ForwardAsync(Self, _stopping.Token).PipeTo(Self);
    }

    protected override void PostStop() => _stopping.Cancel();

    /// <summary>Reads the subscription, and waits until each item has been forwarded before it reads the next.</summary>
    private async Task ForwardAsync(IActorRef self, CancellationToken cancellationToken)
    {
        try
        {
            if (_request is TrackerMessage.SubscribeMessages(var topic))
            {
                var messages = await _tracker.SubscribeMessagesAsync(topic, cancellationToken).ConfigureAwait(false);
                await using var lifetime = messages.ConfigureAwait(false);
                await SendAsync(_request).ConfigureAwait(false);
                await foreach (var message in messages.Messages(cancellationToken).ConfigureAwait(false))
                    await SendAsync(message).ConfigureAwait(false);
            }
            else
            {
                var changes = await _tracker
                    .SubscribeAsync(((TrackerMessage.Subscribe)_request).Topic, cancellationToken)
                    .ConfigureAwait(false);
                await using var lifetime = changes.ConfigureAwait(false);
                await SendAsync(changes.TakeSnapshot()).ConfigureAwait(false);
                await foreach (var diff in changes.Diffs(cancellationToken).ConfigureAwait(false))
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
