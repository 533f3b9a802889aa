using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.Blazor.Client;

namespace PresenceTracker;

/// <summary>
/// Lists the page's user in a topic while the component is rendered, without receiving the topic's list. It works in the Server,
/// WebAssembly and Auto render modes.
/// </summary>
/// <remarks>
/// It renders nothing unless the user is rejected or removed. The reason is then shown in an element with the class
/// <c>presence-removed</c>, and a rejected join is retried.
/// </remarks>
[CacheBehavior(CacheBehavior.Throw)]
[CacheCondition(CacheVaryBy.User)]
public sealed class TrackPresence : ComponentBase
{
    /// <inheritdoc cref="PresenceView.Topic"/>
    [Parameter]
    [EditorRequired]
    public string Topic { get; set; } = "";

    /// <summary>
    /// The key under which the user is listed. Default: the id of the authenticated user. Without a key, an anonymous visitor is not
    /// listed.
    /// </summary>
    [Parameter]
    public string? Key { get; set; }

    /// <inheritdoc cref="PresenceView.Meta"/>
    [Parameter]
    public object? Meta { get; set; }

    [Inject]
    private IServiceProvider Services { get; set; } = null!;

    protected override void BuildRenderTree(RenderTreeBuilder builder) =>
        builder.AddContent(0, PresenceViewSource.For(this, Services, RendererInfo, new(Topic, Key, Meta, WatchOnly: false, Render: null)));
}
