using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using PresenceTracker.Blazor.Client;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.Blazor;

/// <summary>Implements <see cref="PresenceView"/> and <see cref="TrackPresence"/> for a Blazor Server circuit.</summary>
/// <remarks><c>PresenceView</c> shows the topic's users: it sets <c>View.Render</c>, and a child <c>PresenceList</c> joins the topic.
/// <c>TrackPresence</c> shows no users: <c>View.Render</c> is null, and this component joins through its own <c>Presence</c>.</remarks>
internal sealed class CircuitViewSource(CircuitPresence circuit, Tracker tracker, PrerenderedData prerendered)
    : PresenceViewSource,
        IAsyncDisposable
{
    // Converting a longer list would cost more than the prerendering, and it would not fit into the page.
    private const int PrerenderedKeysMax = 2_000;

    // Null until the authentication state is known.
    private bool? _hasUserId;
    private bool _isDisposed;

    private bool IsWatchOnly => View.WatchOnly || (_hasUserId == false && string.IsNullOrEmpty(View.Key));

    private ComponentPresence Presence => field ??= new(circuit, () => InvokeAsync(StateHasChanged)) { RetriesRejections = true };

    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        circuit.Client.SignedIn -= OnSignedIn;
        return new(Presence.HandOverAsync());
    }

    public override Task SetParametersAsync(ParameterView parameters)
    {
        // The page's sends and listens wait for this task, because it may join the topic.
        var setting = base.SetParametersAsync(parameters);
        circuit.Joins.Add(View.Topic, setting);
        return setting;
    }

    protected override void OnInitialized() => circuit.Client.SignedIn += OnSignedIn;

    protected override async Task OnParametersSetAsync()
    {
        _hasUserId = (await circuit.Client.ReadUserAsync()).UserId is not null;
        var joins = View.Render is null && !IsWatchOnly && !_isDisposed;
        await Presence.MoveToAsync(joins ? View.Topic : null, View.Key, View.Meta, RendererInfo.IsInteractive);
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.AddContent(0, ComponentErrors.Alert(Presence.RemovalReason));
        if (View.Render is null)
            return;

        if (_hasUserId is null)
        {
            builder.AddContent(5, prerendered.Peek(QueryOf(View.Topic)) is TopicView room ? RenderUsers(room) : null);
            return;
        }

        // The cascading value tells the PresenceList that it is inside a PresenceView, and so is allowed in every render mode.
        builder.OpenComponent<CascadingValue<CircuitViewSource>>(1);
        builder.AddComponentParameter(2, nameof(CascadingValue<>.Value), this);
        builder.AddComponentParameter(3, nameof(CascadingValue<>.IsFixed), true);
        builder.AddComponentParameter(4, nameof(CascadingValue<>.ChildContent), (RenderFragment)BuildList);
        builder.CloseComponent();
    }

    private void OnSignedIn() => circuit.Background.Observe(nameof(CircuitViewSource), InvokeAsync(FollowUserAsync));

    private async Task FollowUserAsync()
    {
        // Let the page react first. It may change the parameters, or remove the component.
        await Task.Yield();
        if (!_isDisposed && string.IsNullOrEmpty(View.Key))
            await SetParametersAsync(ParameterView.Empty);
    }

    private void BuildList(RenderTreeBuilder builder)
    {
        builder.OpenComponent<PresenceList>(0);
        builder.AddComponentParameter(1, nameof(PresenceList.Topic), View.Topic);
        builder.AddComponentParameter(2, nameof(PresenceList.Key), View.Key);
        builder.AddComponentParameter(3, nameof(PresenceList.Meta), View.Meta);
        builder.AddComponentParameter(4, nameof(PresenceList.WatchOnly), IsWatchOnly);
        builder.AddComponentParameter(5, nameof(PresenceList.ChildContent), (RenderFragment<TopicView>)RenderUsers);
        builder.CloseComponent();
    }

    private RenderFragment RenderUsers(TopicView room)
    {
        var users = new ListedKeys(room.KeyCount, room.Keys.Select(key => Listed(room, key)));

        // For a circuit, the PresenceList saves its own data.
        if (!RendererInfo.IsInteractive && ServerPrerenderedData.CanRunInBrowser(AssignedRenderMode) && users.Count <= PrerenderedKeysMax)
            prerendered.Save(this, RenderMode.InteractiveWebAssembly, QueryOf(View.Topic), PrerenderedJson.Write(users.ToArray()));
        return View.Render!(users);
    }

    /// <summary>The key's entry in the format that the hub sends to a browser.</summary>
    private ListedKey Listed(TopicView room, string key)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteStartArray("metas");
            foreach (var presence in room.GetByKey(key).OrderBy(presence => presence.Ref, StringComparer.Ordinal))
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

        return RoomState.Read(key, JsonElement.Parse(buffer.WrittenSpan), tracker.JsonSerializerOptions);
    }
}
