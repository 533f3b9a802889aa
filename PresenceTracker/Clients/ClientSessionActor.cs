using PresenceTracker.Wire;

namespace PresenceTracker.Clients;

/// <summary>
/// Sends the subscriptions of one <see cref="PresenceClient"/> as a single numbered stream, with a sliding window for flow control. The
/// backlog stays in the topic subscriptions, which merge their diffs on overflow. Stops if the client goes silent.
/// </summary>
internal sealed class ClientSessionActor : ReceiveActor
{
    internal const int SubscriptionsMax = 1_000;

    /// <summary>The maximum number of unacknowledged messages, which total at most 4 MiB.</summary>
    internal const ulong Window = 64;

    // The client sends a heartbeat every second.
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(10);

    private readonly Dictionary<ulong, CancellationTokenSource> _subscriptions = [];
    private readonly Queue<PendingChunk> _waiting = [];
    private readonly Tracker _tracker;
    private readonly IActorRef _client;
    private readonly ulong _session;
    private ulong _sent;
    private ulong _acknowledged;

    /// <param name="client">The receptionist's proxy actor for the client.</param>
    public ClientSessionActor(Tracker tracker, IActorRef client, ulong session)
    {
        (_tracker, _client, _session) = (tracker, client, session);
        SetReceiveTimeout(SilenceMax);
        Receive<ReceiveTimeout>(_ => Context.Stop(Self));
        Receive<ClientMessage.Follow>(Begin);
        Receive<ClientMessage.Unfollow>(unfollow => End(unfollow.SubscriptionId));
        Receive<ClientMessage.Heard>(OnAcknowledged);
        Receive<PendingChunk>(next =>
        {
            _waiting.Enqueue(next);
            SendWaiting();
        });

        // The tracker or a shard has stopped. The client starts a new session, possibly on another node.
        Receive<Status.Failure>(failure =>
        {
            if (failure.Cause is not (PresenceException or OperationCanceledException))
                _tracker.Background.ReportFailure("gateway-subscription", failure.Cause);
            Context.Stop(Self);
        });
    }

    protected override void PostStop()
    {
        foreach (var cancellation in _subscriptions.Values)
        {
            cancellation.Cancel();
        }
    }

    private void Begin(ClientMessage.Follow follow)
    {
        if (_subscriptions.ContainsKey(follow.SubscriptionId))
        {
            return;
        }

        if (FindRejection(follow.Topic) is { } refusal)
        {
            Tell(follow.SubscriptionId, NewsKind.Change, [], refusal);
            return;
        }

        var cancellation = new CancellationTokenSource();
        _subscriptions[follow.SubscriptionId] = cancellation;
        ReadAsync(follow, Self, cancellation.Token).PipeTo(Self);
    }

    private string? FindRejection(string topic)
    {
        try
        {
            _tracker.Settings.CheckTopic(topic);
            return _subscriptions.Count < SubscriptionsMax ? null : $"more than {SubscriptionsMax} topics for one client";
        }
        catch (LimitExceededException rejected)
        {
            return rejected.Message;
        }
    }

    private void End(ulong subscriptionId)
    {
        if (_subscriptions.Remove(subscriptionId, out var cancellation))
        {
            cancellation.Cancel();
        }
    }

    private void OnAcknowledged(ClientMessage.Heard ack)
    {
        _acknowledged = Math.Clamp(ack.Number, _acknowledged, _sent);
        var before = _sent;
        SendWaiting();

        // There is nothing to send, so reply with an empty message as a heartbeat.
        if (_sent == before && _sent == _acknowledged)
        {
            Tell(subscriptionId: 0, NewsKind.Change, []);
        }
    }

    private void SendWaiting()
    {
        while (_sent - _acknowledged < Window && _waiting.TryDequeue(out var next))
        {
            if (_subscriptions.ContainsKey(next.SubscriptionId))
            {
                Tell(next.SubscriptionId, next.Kind, next.Events);
                next.Sent.SetResult();
            }
        }
    }

    private void Tell(ulong subscriptionId, NewsKind kind, ImmutableArray<PresenceEvent> events, string? refusal = null) =>
        _client.Tell(new ClientEnvelope(new ClientMessage.News(_session, ++_sent, subscriptionId, kind, events, refusal)));

    /// <summary>Reads a subscription until it is cancelled, and waits until each chunk has been sent before it reads the next.</summary>
    private async Task ReadAsync(ClientMessage.Follow follow, IActorRef self, CancellationToken cancellation)
    {
        try
        {
            var subscription = await _tracker.SubscribeAsync(follow.Topic, cancellation).ConfigureAwait(false);
            await using var subscriptionLifetime = subscription.ConfigureAwait(false);
            foreach (var (part, isLast) in EventChunks.Of(subscription.TakeSnapshot().Select(PresenceEvent.Joined)))
            {
                await SendAsync(isLast ? NewsKind.EndOfState : NewsKind.PartOfState, part).ConfigureAwait(false);
            }

            await foreach (var diff in subscription.ReadBatchedAsync(cancellation).ConfigureAwait(false))
            {
                foreach (var (part, _) in EventChunks.Of(diff.Events))
                {
                    await SendAsync(NewsKind.Change, part).ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            // The client has unsubscribed or disconnected.
        }

        Task SendAsync(NewsKind kind, ImmutableArray<PresenceEvent> events)
        {
            var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            self.Tell(new PendingChunk(follow.SubscriptionId, kind, events, sent), ActorRefs.NoSender);
            return sent.Task.WaitAsync(cancellation);
        }
    }

    /// <summary>The next chunk of events to send. It does not come from the client, so it must not keep the session alive.</summary>
    private sealed record PendingChunk(ulong SubscriptionId, NewsKind Kind, ImmutableArray<PresenceEvent> Events, TaskCompletionSource Sent)
        : INotInfluenceReceiveTimeout;
}
