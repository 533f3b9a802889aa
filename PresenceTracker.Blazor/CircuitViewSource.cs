using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.Blazor.Client;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Blazor;

/// <summary>Implements <see cref="PresenceView"/> and <see cref="TrackPresence"/> on the server.</summary>
internal sealed class CircuitViewSource(CircuitPresence circuit, Tracker tracker) : PresenceViewSource
{
    // Null until the authentication state is known.
    private bool? _hasUserId;

    private bool IsWatchOnly => View.WatchOnly || (_hasUserId == false && string.IsNullOrEmpty(View.Key));

    protected override async Task OnParametersSetAsync() => _hasUserId = (await circuit.Client.ReadUserAsync()).UserId is not null;

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        if (_hasUserId is null)
            return;

        if (View.Render is not null)
        {
            builder.OpenComponent<CascadingValue<CircuitViewSource>>(0);
            builder.AddComponentParameter(1, nameof(CascadingValue<>.Value), this);
            builder.AddComponentParameter(2, nameof(CascadingValue<>.IsFixed), true);
            builder.AddComponentParameter(3, nameof(CascadingValue<>.ChildContent), (RenderFragment)BuildList);
            builder.CloseComponent();
        }
        else if (!IsWatchOnly)
        {
            builder.OpenComponent<CircuitJoin>(4);
            builder.AddComponentParameter(5, nameof(CircuitJoin.Parameters), View);
            builder.CloseComponent();
        }
    }

    private void BuildList(RenderTreeBuilder builder)
    {
        RenderFragment<TopicView> content = room => View.Render!(new ListedKeys(room.KeyCount, room.Keys.Select(key => Listed(room, key))));
        builder.OpenComponent<PresenceList>(0);
        builder.AddComponentParameter(1, nameof(PresenceList.Topic), View.Topic);
        builder.AddComponentParameter(2, nameof(PresenceList.Key), View.Key);
        builder.AddComponentParameter(3, nameof(PresenceList.Meta), View.Meta);
        builder.AddComponentParameter(4, nameof(PresenceList.WatchOnly), IsWatchOnly);
        builder.AddComponentParameter(5, nameof(PresenceList.ChildContent), content);
        builder.CloseComponent();
    }

    /// <summary>The key's entry in the format that the hub sends to a browser.</summary>
    private ListedKey Listed(TopicView room, string key)
    {
        var presences = room.GetByKey(key).OrderBy(presence => presence.Ref, StringComparer.Ordinal).ToList();
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteStartArray("metas");
            foreach (var presence in presences)
            {
                json.WriteStartObject();
                foreach (var field in JsonElement.Parse(presence.Meta.Utf8.Span).EnumerateObject())
                    field.WriteTo(json);
                json.WriteString("phx_ref", presence.Ref);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }

        var entry = JsonElement.Parse(buffer.WrittenSpan);
        var metas = presences.Zip(entry.GetProperty("metas").EnumerateArray(), (presence, meta) =>
            new ListedMeta(presence.Ref, meta) { Options = tracker.JsonSerializerOptions }
        );
        return new ListedKey(key, [.. metas], entry);
    }
}
