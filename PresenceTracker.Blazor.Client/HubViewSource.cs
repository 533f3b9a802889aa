using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.Blazor.Client;

/// <summary>Implements <see cref="PresenceView"/> and <see cref="TrackPresence"/> in the browser, through the presence hub.</summary>
internal sealed class HubViewSource(PageConnection connection, RoomHandover handover, PrerenderedData prerendered)
    : PresenceViewSource,
        IDisposable
{
    private PresenceRoom? _room;

    // Null until the list has arrived, and while the user may not see it.
    private ListedKeys? _users;

    public void Dispose()
    {
        if (_room is not null)
            _ = View.WatchOnly ? connection.CloseRoomAsync(_room) : handover.CloseLaterAsync(_room);
        _room = null;
    }

    protected override void OnParametersSet()
    {
        if (!RendererInfo.IsInteractive)
            return;

        if (_room is null || _room.Topic != View.Topic)
        {
            if (_room is not null)
                _ = connection.CloseRoomAsync(_room);
            if (!View.WatchOnly)
                handover.Complete(View.Topic);
            (_room, _users) = (connection.OpenRoom(View.Topic), null);
            _room.Changed += _ => InvokeAsync(StateHasChanged);
            _room.StatusChanged += _ => InvokeAsync(StateHasChanged);
            if (View.Render is not null && prerendered.Take(QueryOf(View.Topic)) is string json)
            {
                var users = PrerenderedJson.Read<ListedKey[]>(json, connection.JsonOptions);
                _users = new ListedKeys(users.Length, users);
            }
        }

        var key = string.IsNullOrEmpty(View.Key) ? null : View.Key;
        _room.SetDesiredState(key, View.Meta, View.WatchOnly, View.Render is null ? Feed.None : Feed.List);
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        // During a reconnect or a change of the key, the previous list stays on the screen.
        if (_room?.CurrentKeys is { } keys)
            _users = new ListedKeys(keys.Count, keys.Values);
        else if (_room?.Error is not null)
            _users = null;

        builder.AddContent(0, ComponentErrors.Alert(_room?.Error?.Message));
        if (_users is not null)
            builder.AddContent(1, View.Render, _users);
    }
}
