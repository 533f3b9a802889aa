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
        await Task.Delay(PresenceViewSource.HandoverTime, time ?? PresenceHubClient.SystemClock);
        if (_rooms.Remove(room))
            await connection.CloseRoomAsync(room);
    }

    /// <summary>The next page is joining. Open rooms would override its meta, and count against the hub's limits.</summary>
    public void Complete()
    {
        _rooms.ForEach(room => _ = connection.CloseRoomAsync(room));
        _rooms.Clear();
    }
}
