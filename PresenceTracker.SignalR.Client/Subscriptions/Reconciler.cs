using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// After every change, asks each subscription for its next hub call (step) toward the state that the application wants, and sends it. Each
/// has at most one step in flight. A step is an addition (such as a join), an update or a removal. Some removals wait for additions, so
/// that a switch of rooms or views leaves no gap. If a required addition is rejected while a removal is outstanding, the order reverses:
/// the addition <c>WaitsForRemovals</c>, and is then sent again. Used only within the <see cref="ClientLoop"/>.
/// </summary>
internal sealed class Reconciler
{
    private readonly Dictionary<string, TopicSubscription> _topics = new(StringComparer.Ordinal);
    private readonly List<Subscription> _subscriptions = [];
    private int _removalsAccepted;

    public Reconciler(ClientLoop loop, IHubTransport transport, ClientJson json, ClientIdentity identity)
    {
        (Loop, Json) = (loop, json);
        Connector = new Connector(loop, transport, identity, IsDownloading);
        Inbox = new MessageInbox((topic, message) => _topics.GetValueOrDefault(topic)?.OnMessage(message), OnMessagesMissed);
        Lists = new ListDownloads(loop);
        Mover = new Mover(this);
        Tokens = new TokenRenewal(loop, Connector);
        Keys = new KeysSubscription(this);
        LastSeen = new LastSeenTimes(this);
        _subscriptions.AddRange([Keys, LastSeen]);
        Views = new ViewRegistry(this, _subscriptions.Add);

        loop.Changed += Reconcile;
        Connector.SessionEnded += Lists.OnSessionEnded;
        Connector.SessionEnded += Reset;
        Connector.SessionStarted += RetryNow;
        Connector.StoppedByServer += EndRooms;
        Tokens.Renewed += RetryNow;
        Connector.ForEachTransport(each => new EventRouter(this, each).Start());
    }

    public ClientLoop Loop { get; }

    public ClientJson Json { get; }

    public Connector Connector { get; }

    public TokenRenewal Tokens { get; }

    public KeysSubscription Keys { get; }

    public LastSeenTimes LastSeen { get; }

    public ViewRegistry Views { get; }

    public MessageInbox Inbox { get; }

    public ListDownloads Lists { get; }

    public Mover Mover { get; }

    public IReadOnlyDictionary<string, TopicSubscription> Topics => _topics;

    /// <summary>Rooms that stay open only in case they are needed again. They are left when a required addition is rejected.</summary>
    public HashSet<PresenceRoom> LingeringRooms { get; } = [];

    /// <summary>
    /// Whether the client has left a stopping node, and is subscribing again on another. An active subscription keeps its status
    /// meanwhile, and the move waits for its data.
    /// </summary>
    public bool IsRestoring => Mover.Stage == MoveStage.Restoring;

    public void LogRejection(string method, string subject, HubException error)
    {
        var code = error.GetErrorCode();
        Loop.Events.Log(logger => logger.Rejected(method, subject, code, error.Message));
    }

    /// <summary>Returns the subscription that all rooms (application handles) of a topic share. It is discarded once unused.</summary>
    public TopicSubscription GetOrAddTopic(string topic)
    {
        if (!_topics.TryGetValue(topic, out var subscription))
            _subscriptions.Add(_topics[topic] = subscription = new TopicSubscription(this, topic));
        return subscription;
    }

    public HubSession RequireSession() => Connector.Session ?? throw HubSession.NotConnected();

    public Task Stop()
    {
        EndRooms(error: null);
        foreach (var view in Views.OpenViews.ToList())
            view.Dispose();
        return Connector.Stop();
    }

    private void EndRooms(HubException? error)
    {
        foreach (var topic in _topics.Values)
            topic.OnClientStopped(error);
    }

    // A list or the first frame of a view can also arrive before the reply to its call.
    private bool IsDownloading() =>
        Lists.IsAnyPending || _subscriptions.Exists(subscription => subscription.InFlight?.Kind == StepKind.Addition);

    private Step? NextStepOf(Subscription subscription) => Connector.Session is null ? null : subscription.InFlight ?? subscription.Plan();

    private void Reconcile()
    {
        var plans = _subscriptions.ConvertAll(subscription => (Subscription: subscription, Step: NextStepOf(subscription)));
        var isRemoving = plans.Exists(plan => plan.Step?.Kind == StepKind.Removal);
        if (!isRemoving)
            _subscriptions.ForEach(subscription => subscription.WaitsForRemovals = false);

        // An addition that waits for removals does not count, or each would wait for the other.
        var isAdding = plans.Exists(plan => plan.Step?.Kind == StepKind.Addition && !plan.Subscription.WaitsForRemovals);
        foreach (var (subscription, step) in plans)
        {
            subscription.Publish(step); // Updates the status that the application sees, and completes its calls.
            if (step is null)
                RemoveIfUnused(subscription);
            else if (!MustWait(subscription, step, isAdding))
                Send(subscription, step);
        }

        // A token renewal and a move both wait until the server has answered all additions. A move also waits for their data.
        Tokens.CompleteIfUsable(isRestored: !isAdding);
        Mover.Advance(isRestored: !isAdding && !plans.Exists(plan => plan.Subscription.IsActiveWithoutData));
    }

    private bool MustWait(Subscription subscription, Step step, bool isAdding)
    {
        // A move starts no call until those on the old connection have completed.
        if (subscription.InFlight is not null || Mover.Stage == MoveStage.Pausing)
            return true;

        return step.Kind == StepKind.Removal ? isAdding && MustOutlastAdditions(subscription) : subscription.WaitsForRemovals;
    }

    // Any removal outside a topic waits. In a topic, it waits only if it ends the presence of a key that no other topic keeps listed, or
    // friends would see the user go offline. Listing is the key that the server lists in a topic, and whether it is to stay.
    private bool MustOutlastAdditions(Subscription subscription)
    {
        if (subscription is not TopicSubscription topic)
            return true;

        return topic.Listing is (var key, IsKept: false) && !_topics.Values.Any(other => other.Listing == (key, true));
    }

    private void RemoveIfUnused(Subscription subscription)
    {
        if (subscription is TopicSubscription { IsUnused: true } topic)
            Remove(topic);
        else if (subscription is HubViewSubscription { IsUnused: true } view)
            Views.Remove(view);
        else
            return;

        _subscriptions.Remove(subscription);
    }

    private void Remove(TopicSubscription topic)
    {
        _topics.Remove(topic.Topic);
        Lists.Forget(topic.Topic);
    }

    private void Send(Subscription subscription, Step step)
    {
        var removalsBefore = _removalsAccepted;
        subscription.InFlight = step;
        step.Sending?.Invoke();
        if (step.ListOf is { } topic)
            Lists.Request(topic, RequireSession(), step, OnAccepted, OnRejected);
        else
            RequireSession().Invoke(step.Method, step.Arguments, OnAccepted, OnRejected);

        void OnAccepted(JsonElement reply)
        {
            subscription.InFlight = null;
            if (step.Kind == StepKind.Removal)
                _removalsAccepted++;
            step.Replied?.Invoke(reply);
            step.Accepted();
        }

        void OnRejected(HubException error)
        {
            LogRejection(step.Method, subscription.Subject, error);
            var isRequired = step is { Kind: StepKind.Addition, IsOptional: false };
            if (isRequired)
                LingeringRooms.ToList().ForEach(room => _ = room.LeaveAsync());

            // A limit or an authorizer may allow the new room only after the old one is left. So retry if a removal is due or overlapped.
            subscription.WaitsForRemovals =
                isRequired
                && (_removalsAccepted != removalsBefore || _subscriptions.Exists(other => NextStepOf(other)?.Kind == StepKind.Removal));
            subscription.InFlight = null;
            if (!subscription.WaitsForRemovals)
                step.Rejected(error);
        }
    }

    private void Reset()
    {
        foreach (var subscription in _subscriptions)
        {
            subscription.InFlight = null;
            subscription.Reset();
        }
    }

    public void RetryNow() => _subscriptions.ForEach(subscription => subscription.RetryNow());

    private void OnMessagesMissed(string? name) =>
        Loop.Post(() =>
        {
            foreach (var topic in _topics.Values.Where(topic => name is null || topic.Topic == name))
                topic.OnMessagesMissed();
        });
}
