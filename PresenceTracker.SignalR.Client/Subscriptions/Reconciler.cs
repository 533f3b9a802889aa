using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// After every change, sends the calls that bring the server closer to the desired state of all subscriptions. It also routes the server's
/// events to them. Used only within the <see cref="ClientLoop"/>.
/// </summary>
internal sealed class Reconciler
{
    private readonly Dictionary<string, TopicSubscription> _topics = new(StringComparer.Ordinal);
    private readonly List<Subscription> _subscriptions = [];
    private int _removalsAccepted;

    public Reconciler(ClientLoop loop, IHubTransport transport, ClientJson json)
    {
        (Loop, Json) = (loop, json);
        Connector = new Connector(loop, transport);
        Tokens = new TokenRenewal(loop, Connector, transport);
        Keys = new KeysSubscription(this);
        _subscriptions.Add(Keys);
        Views = new ViewRegistry(this, _subscriptions.Add);

        loop.Changed += Reconcile;
        Connector.SessionEnded += Reset;
        Connector.Connected += RetryNow;
        Connector.StoppedByServer += EndRooms;
        Tokens.Renewed += RetryNow;
        RouteEvents(transport);
    }

    public ClientLoop Loop { get; }

    public ClientJson Json { get; }

    public Connector Connector { get; }

    public TokenRenewal Tokens { get; }

    public KeysSubscription Keys { get; }

    public ViewRegistry Views { get; }

    /// <summary>Returns the topic's subscription, which all rooms share. It is discarded when nothing uses it any more.</summary>
    public TopicSubscription GetOrAddTopic(string topic)
    {
        if (!_topics.TryGetValue(topic, out var subscription))
            _subscriptions.Add(_topics[topic] = subscription = new TopicSubscription(this, topic));
        return subscription;
    }

    public HubSession RequireSession() => Connector.Session ?? throw new InvalidOperationException("The client is not connected.");

    public Task Stop()
    {
        foreach (var topic in _topics.Values)
            topic.RemoveAll();
        foreach (var view in Views.OpenViews.ToList())
            view.Dispose();
        return Connector.Stop();
    }

    private void EndRooms(HubException error)
    {
        foreach (var topic in _topics.Values)
            topic.EndNonComponentRequests(error);
    }

    private Step? NextStepOf(Subscription subscription) => Connector.Session is null ? null : subscription.InFlight ?? subscription.Plan();

    private void Reconcile()
    {
        var plans = _subscriptions.ConvertAll(subscription => (Subscription: subscription, Step: NextStepOf(subscription)));
        if (!plans.Exists(plan => plan.Step?.Kind == StepKind.Removal))
            _subscriptions.ForEach(subscription => subscription.WaitsForRemovals = false);

        var isAdding = plans.Exists(plan => plan is { Step.Kind: StepKind.Addition, Subscription.WaitsForRemovals: false });
        foreach (var (subscription, step) in plans)
        {
            subscription.Publish(step);
            if (step is null)
                RemoveIfUnused(subscription);

            var mustWait = step?.Kind == StepKind.Removal ? isAdding && MustOutlastAdditions(subscription) : subscription.WaitsForRemovals;
            if (step is not null && subscription.InFlight is null && !mustWait)
                Send(subscription, step);
        }
    }

    // A user who switches rooms must never be in no room, or friends would see them go offline. A view is kept until its successor is open.
    private bool MustOutlastAdditions(Subscription subscription) =>
        subscription is not TopicSubscription topic
        || (topic.Listing is (var key, IsKept: false) && !_topics.Values.Any(other => other.Listing == (key, true)));

    private void RemoveIfUnused(Subscription subscription)
    {
        if (subscription is TopicSubscription { IsUnused: true } topic)
            _topics.Remove(topic.Topic);
        else if (subscription is HubViewSubscription { IsUnused: true } view)
            Views.Remove(view);
        else
            return;

        _subscriptions.Remove(subscription);
    }

    private void Send(Subscription subscription, Step step)
    {
        var removalsBefore = _removalsAccepted;
        subscription.InFlight = step;
        step.Sending?.Invoke();
        RequireSession().Invoke(step.Method, step.Arguments, OnAccepted, OnRejected);

        void OnAccepted(JsonElement _)
        {
            subscription.InFlight = null;
            if (step.Kind == StepKind.Removal)
                _removalsAccepted++;
            step.Accepted();
        }

        void OnRejected(HubException error)
        {
            // A limit or an authorizer may allow the new room only after the old one has been left.
            subscription.WaitsForRemovals =
                step is { Kind: StepKind.Addition, IsOptional: false }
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

    private void RetryNow() => _subscriptions.ForEach(subscription => subscription.RetryNow());

    private void RouteEvents(IHubTransport transport)
    {
        OnTopicData("presence_state", (topic, state) => topic.Members.ApplyState(state));
        OnTopicData("presence_diff", (topic, diff) => topic.Members.ApplyDiff(diff));
        OnTopicData("presence_count", (topic, count) => topic.Members.ApplyCount(count));
        OnTopicData("presence_message", (topic, message) => topic.OnMessage(message));
        On("presence_missed", 1, arguments => Find(arguments[0])?.OnMessagesMissed());
        On("presence_update_rejected", 2, arguments => Find(arguments[0])?.OnUpdateRejected());
        On("keys_state", 1, arguments => Keys.OnState(arguments[0]));
        On("keys_diff", 1, arguments => Keys.OnDiff(arguments[0]));
        On("presence_keys_rejected", 1, arguments => Keys.OnKeysRejected(arguments[0]));
        On("presence_ended", 2, arguments =>
        {
            var error = HubExceptionExtensions.FromNotice(arguments[1]);
            if (arguments[0].ValueKind == JsonValueKind.Null)
                Keys.OnEnded(error);
            else
                Find(arguments[0])?.OnEnded(error);
        });
        On("presence_view_closed", 2, arguments => FindView(arguments[0])?.OnClosed(HubExceptionExtensions.FromNotice(arguments[1])));
        transport.On("presence_view", 2, arguments =>
        {
            // Only the first frame of a query can cause a call, so the others skip the pass over all subscriptions.
            if (ViewData.IsReset(arguments[1]))
            {
                Loop.Post(() => FindView(arguments[0])?.OnFrame(arguments[1]));
                return;
            }

            lock (Loop.Gate)
                FindView(arguments[0])?.OnFrame(arguments[1]);
        });

        HubViewSubscription? FindView(JsonElement id) => Views.Find(id.GetString()!);

        TopicSubscription? Find(JsonElement topic) => _topics.GetValueOrDefault(topic.GetString()!);

        void On(string name, int argumentCount, Action<JsonElement[]> handle) =>
            transport.On(name, argumentCount, arguments => Loop.Post(() => handle(arguments)));

        // These events are frequent and never cause a call, so they skip the pass over all subscriptions.
        void OnTopicData(string name, Action<TopicSubscription, JsonElement> handle) => transport.On(name, 2, arguments =>
            {
                lock (Loop.Gate)
                {
                    if (Find(arguments[0]) is not { } topic)
                        return;
                    handle(topic, arguments[1]);
                    topic.PublishToRooms();
                }
            });
    }
}
