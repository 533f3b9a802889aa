using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Blazor.Client;

/// <summary>
/// Keeps the rooms of removed components open in the browser, so that the user stays online from page to page. Call it only on the
/// renderer's dispatcher.
/// </summary>
internal sealed class RoomHandover(PageConnection connection, TimeProvider? time = null)
{
    private readonly List<PresenceRoom> _rooms = [];

    public async Task CloseLaterAsync(PresenceRoom room)
    {
        _rooms.Add(room);
        room.Linger();
        await Task.Delay(PresenceViewSource.HandoverTime, time ?? PresenceHubClient.SystemClock);
        if (_rooms.Remove(room))
            await connection.CloseRoomAsync(room);
    }

    /// <summary>The next page is joining the topic, whose open rooms would override its meta.</summary>
    public void Complete(string topic)
    {
        _rooms.FindAll(room => room.Topic == topic).ForEach(room => _ = connection.CloseRoomAsync(room));
        _rooms.RemoveAll(room => room.Topic == topic);
    }
}
