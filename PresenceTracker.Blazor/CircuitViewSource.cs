using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.Blazor.Client;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Blazor;

/// <summary>Implements a <see cref="PresenceView"/> on the server, with a <see cref="PresenceList"/>.</summary>
internal sealed class CircuitViewSource(CircuitPresence circuit) : PresenceViewSource
{
    // Null until the authentication state is known.
    private bool? _hasUserId;

    protected override async Task OnParametersSetAsync() => _hasUserId = await circuit.HasUserIdAsync();

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        if (_hasUserId is null)
            return;

        builder.OpenComponent<CascadingValue<CircuitViewSource>>(0);
        builder.AddComponentParameter(1, nameof(CascadingValue<>.Value), this);
        builder.AddComponentParameter(2, nameof(CascadingValue<>.IsFixed), true);
        builder.AddComponentParameter(3, nameof(CascadingValue<>.ChildContent), (RenderFragment)BuildList);
        builder.CloseComponent();
    }

    private void BuildList(RenderTreeBuilder builder)
    {
        var watchOnly = View.WatchOnly || (_hasUserId == false && string.IsNullOrEmpty(View.Key));
        RenderFragment<TopicView> content = room => View.Render(new ListedKeys(room.KeyCount, room.Keys.Select(key => Listed(room, key))));
        builder.OpenComponent<PresenceList>(0);
        builder.AddComponentParameter(1, nameof(PresenceList.Topic), View.Topic);
        builder.AddComponentParameter(2, nameof(PresenceList.Key), View.Key);
        builder.AddComponentParameter(3, nameof(PresenceList.Meta), View.Meta);
        builder.AddComponentParameter(4, nameof(PresenceList.WatchOnly), watchOnly);
        builder.AddComponentParameter(5, nameof(PresenceList.ChildContent), content);
        builder.CloseComponent();
    }

    /// <summary>The key's entry in the format that the hub sends to a browser.</summary>
    private static ListedKey Listed(TopicView room, string key)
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
        var metas = presences.Zip(entry.GetProperty("metas").EnumerateArray(), (presence, meta) => new ListedMeta(presence.Ref, meta));
        return new ListedKey(key, [.. metas], entry);
    }
}
