using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.Blazor.Client;

namespace PresenceTracker.Blazor;

/// <summary>Implements <see cref="TrackPresence"/> on the server: keeps the page in a topic, and shows why it is not listed.</summary>
internal sealed class CircuitJoin(CircuitPresence circuit, Tracker tracker) : ComponentBase, IAsyncDisposable
{
    [Parameter]
    public TopicParameters Parameters { get; set; } = null!;

    private ComponentPresence Presence => field ??= new(circuit, () => InvokeAsync(StateHasChanged)) { RetriesRejections = true };

    public ValueTask DisposeAsync() => new(Presence.MoveToAsync(topic: null));

    protected override Task OnParametersSetAsync() =>
        RendererInfo.IsInteractive
            ? Presence.MoveToAsync(Parameters.Topic, Parameters.Key, Parameters.Meta is null ? null : tracker.CreateMeta(Parameters.Meta))
            : circuit.ExpectJoinAsync(Parameters.Topic, Parameters.Key);

    protected override void BuildRenderTree(RenderTreeBuilder builder) =>
        builder.AddContent(0, ComponentErrors.Alert(Presence.RemovalReason));
}
