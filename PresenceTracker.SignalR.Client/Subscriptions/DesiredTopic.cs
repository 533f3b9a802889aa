using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>Merges the requests of all rooms (the application's handles) for one topic.</summary>
internal sealed class DesiredTopic(string topic)
{
    /// <summary>Oldest first.</summary>
    public List<RoomRequest> Requests { get; } = [];

    /// <summary>The requests that are not waiting for a retry.</summary>
    public IEnumerable<RoomRequest> ActiveRequests => Requests.Where(request => !request.Retry.IsBlocked);

    /// <summary>The last join with a key supplies the key. The last one with a non-empty meta (the owner) supplies the meta.</summary>
    public (string? Key, RoomRequest Owner)? Presence()
    {
        if (!ActiveRequests.Any(request => request.WantsPresence))
            return null;

        var joins = Requests.FindAll(request => request.WantsPresence);
        var owner = joins.FindLast(request => !ClientJson.IsEmptyObject(request.Meta!.Latest.Json)) ?? joins[0];
        return (joins.FindLast(request => request.Key is not null)?.Key, owner);
    }

    public void Add(RoomRequest request)
    {
        var hasOtherJoin = Requests.Exists(other => other.Meta is not null && !(other.IsFromComponent && request.IsFromComponent));
        if (request.Meta is not null && hasOtherJoin)
            throw new InvalidOperationException(
                $"Another room of this client has joined {topic}. Leave it first, or only watch the topic."
            );

        Requests.Add(request);
        // A component without a key or a signed-in user only watches (IsAnonymous). It can now join under this request's key.
        if (request.Key is not null)
            Requests.ForEach(other => other.IsAnonymous = false);
    }

    /// <summary>Ends the requests whose first join or watch is being awaited, and schedules a retry for the others.</summary>
    public void Reject(List<RoomRequest> requests, HubException error)
    {
        foreach (var request in requests.Where(Requests.Contains))
        {
            if (request.IsFromComponent || request.WasEverConfirmed || error is ListTooLargeException { IsTentative: true })
            {
                request.Suspend(error, isRevoked: false);
            }
            else
            {
                Requests.Remove(request);
                request.End(error);
            }
        }
    }

    // An operator has removed the presence, and a rejoin would undo that.
    public void EndByRemoval(HubException error) =>
        EndRequests(request => request.WantsPresence, request => request.Room.Evict(request, error));

    public void EndRequests(Predicate<RoomRequest> matches, Action<RoomRequest> end)
    {
        Requests.FindAll(matches).ForEach(end);
        Requests.RemoveAll(matches);
    }

    public void OnMessagesMissed() => Requests.ForEach(request => request.HasMessageGap = true);
}
