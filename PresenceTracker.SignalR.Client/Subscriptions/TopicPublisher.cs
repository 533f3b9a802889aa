using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>Shows a topic's members, status and messages to its rooms.</summary>
internal sealed class TopicPublisher(
    Reconciler reconciler,
    DesiredTopic desired,
    ConfirmedTopic confirmed,
    TopicPlanner planner,
    TopicMembers members
)
{
    /// <param name="isSettled">Whether no call that adds or removes something is left.</param>
    public void Publish(bool isSettled)
    {
        foreach (var request in desired.Requests)
        {
            if (!planner.Serves(request))
                request.IsConfirmed = false;
            else if (isSettled)
                request.Confirm();

            // A room that only listens has no join whose completion would tell the application when its messages begin.
            if (request.OnlyListens && reconciler.Connector.Error is not null)
                request.HasMessageGap = true;

            if (request.IsConfirmed && (confirmed.Listener == ListenerState.Active || !request.WantsMessages))
                request.ReportDelivery();
        }

        if (planner.UpdateRetry.Error is not null && confirmed.Presence?.Meta == desired.Presence()?.Owner.Meta!.Latest)
            planner.UpdateRetry.Clear();
        PublishToRooms();
    }

    public void PublishToRooms()
    {
        foreach (var request in desired.Requests)
        {
            var failure =
                request.Retry.Error is not null ? request.Retry
                : request.WantsPresence && planner.UpdateRetry.Error is not null ? planner.UpdateRetry
                : request.WantsMessages ? planner.ListenRetry
                : request.Retry;
            request.Publish(members, failure);
        }
    }

    public void OnMessage(JsonElement json)
    {
        var sender = json.TryGetProperty("sender", out var key) ? key.GetString() : null;
        var message = new RoomMessage(json.GetProperty("name").GetString()!, json.GetProperty("payload"), sender)
        {
            Options = reconciler.Json.Options,
        };
        foreach (var request in desired.Requests.Where(request => request.WantsMessages && !request.Retry.IsBlocked))
        {
            request.HasReceivedMessage = true;
            request.Room.RaiseMessage(message);
        }
    }
}
