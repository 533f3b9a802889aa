using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Blazor.Client;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker;

/// <summary>
/// Shows the users in a topic, and lists the page's own user while the component is rendered. It works in the Server, WebAssembly and Auto
/// render modes: on the server it uses the page's circuit, and in the browser it connects to the presence hub.
/// </summary>
/// <remarks>
/// It renders nothing until the list has arrived. If the user is removed or may not see the topic, the reason is shown in an element with
/// the class <c>presence-removed</c>.
/// </remarks>
[CacheBehavior(CacheBehavior.Throw)]
[CacheCondition(CacheVaryBy.User)]
public sealed class PresenceView : ComponentBase
{
    private bool _serverSetsNames;

    /// <summary>The topic, such as <c>room:1</c>.</summary>
    [Parameter]
    [EditorRequired]
    public string Topic { get; set; } = "";

    /// <summary>
    /// The key under which the user is listed. Default: the id of the authenticated user. Without a key, an anonymous visitor sees the list
    /// but is not listed.
    /// </summary>
    [Parameter]
    public string? Key { get; set; }

    /// <summary>The user's meta: an object that serializes to a JSON object. Changes are published automatically.</summary>
    [Parameter]
    public object? Meta { get; set; }

    /// <summary>Whether to show the topic without joining it.</summary>
    [Parameter]
    public bool WatchOnly { get; set; }

    /// <summary>Renders the users, which are in ordinal order of their keys. Default: a list of the first 100 users.</summary>
    [Parameter]
    public RenderFragment<IReadOnlyCollection<ListedKey>>? ChildContent { get; set; }

    /// <summary>
    /// Whether the default list shows the meta field <c>name</c> instead of the key. Default: whether the server calls <c>UseUserName</c>.
    /// WebAssembly learns that only from a prerendered list, so set it for a component that is not prerendered.
    /// </summary>
    [Parameter]
    public bool? ShowNames { get; set; }

    [Inject]
    private IServiceProvider Services { get; set; } = null!;

    protected override void OnInitialized() =>
        _serverSetsNames =
            Services.GetService<PrerenderedData>()?.ShareNameOption(RendererInfo.IsInteractive ? null : AssignedRenderMode) == true;

    protected override void BuildRenderTree(RenderTreeBuilder builder) =>
        builder.AddContent(0, PresenceViewSource.For(this, Services, RendererInfo, new(Topic, Key, Meta, WatchOnly, Render)));

    private RenderFragment Render(IReadOnlyCollection<ListedKey> users) =>
        ChildContent?.Invoke(users) ?? DefaultList.Of(ItemsOf(users), users.Count);

    private DefaultList.Item[] ItemsOf(IEnumerable<ListedKey> users) =>
        ShowNames ?? _serverSetsNames
            ? DefaultList.ByName(users.Select(user => (user.Key, user.Metas.Select(meta => meta.Json))))
            : DefaultList.ByKey(users.Select(user => user.Key));
}
