using System.Text.Json;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Routes the events of one hub connection to the subscriptions. Posting an event to the loop also runs a pass of the reconciler, which
/// sends the hub calls that the subscriptions now need. During a move to another node there are two connections: the mover gets the
/// events of the one that is not current, and needs a pass to notice that all member lists have arrived on the new one.
/// </summary>
internal sealed class EventRouter(Reconciler reconciler, IHubTransport transport)
{
    public void Start()
    {
        OnMembers("presence_state", (members, state) => members.ApplyState(state));
        OnMembers("presence_diff", (members, diff) => members.ApplyDiff(diff));
        On("presence_message", 2, arguments => reconciler.Inbox.Receive(arguments[0].GetString()!, arguments[1]), needsPass: _ => false);
        On("presence_missed", 1, arguments => Find(arguments[0])?.OnMessagesMissed());
        On("presence_update_rejected", 2, arguments => Find(arguments[0])?.OnUpdateRejected());
        On("keys_state", 1, arguments => reconciler.Keys.OnState(arguments[0]));
        On("keys_diff", 1, arguments => reconciler.Keys.OnDiff(arguments[0]));
        On("presence_keys_rejected", 1, arguments => reconciler.Keys.OnKeysRejected(arguments[0]));
        On("presence_ended", 2, arguments => End(FindTopicOrFriends(arguments[0]), arguments[1]));
        On("presence_removed", 2, arguments => End(Find(arguments[0]), arguments[1]));
        On("presence_view_closed", 2, arguments => End(FindView(arguments[0]), arguments[1]));
        On("presence_view", 2, arguments => FindView(arguments[0])?.OnFrame(arguments[1]), arguments => ViewData.IsReset(arguments[1]));
    }

    private HubViewSubscription? FindView(JsonElement id) => reconciler.Views.Find(id.GetString()!);

    private TopicSubscription? Find(JsonElement topic) => reconciler.Topics.GetValueOrDefault(topic.GetString()!);

    private Subscription? FindTopicOrFriends(JsonElement topic) => topic.ValueKind == JsonValueKind.Null ? reconciler.Keys : Find(topic);

    private void End(Subscription? subscription, JsonElement notice)
    {
        if (subscription is null)
            return;

        var error = HubExceptionExtensions.FromNotice(notice);
        var (subject, code) = (subscription.Subject, error.GetErrorCode());
        reconciler.Loop.Events.Log(logger => logger.Ended(subject, code, error.Message));
        subscription.OnEnded(error);
    }

    private void OnMembers(string name, Action<TopicMembers, JsonElement> apply)
    {
        On(name, 2, Handle, needsPass: _ => reconciler.Mover.Stage == MoveStage.Restoring);

        void Handle(JsonElement[] arguments)
        {
            if (Find(arguments[0]) is not { } topic)
                return;
            apply(topic.Members, arguments[1]);
            topic.PublishToRooms();
        }
    }

    /// <param name="needsPass">Returns false if the event cannot cause a hub call, to handle it without a pass. Null means always.</param>
    private void On(string name, int argumentCount, Action<JsonElement[]> handle, Func<JsonElement[], bool>? needsPass = null) =>
        transport.On(name, argumentCount, arguments =>
        {
            lock (reconciler.Loop.Gate)
            {
                if (transport != reconciler.Connector.Transport)
                    reconciler.Mover.OnOtherEvent(transport, name, arguments);
                else if (needsPass?.Invoke(arguments) == false)
                    handle(arguments);
                else
                    reconciler.Loop.Post(() => handle(arguments));
            }
        });
}
