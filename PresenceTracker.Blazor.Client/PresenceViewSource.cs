using System.Collections;
using Microsoft.AspNetCore.Components;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Blazor.Client;

/// <summary>
/// The component that implements <see cref="PresenceView"/> and <see cref="TrackPresence"/>. The server and the browser each register
/// their own.
/// </summary>
internal abstract class PresenceViewSource : ComponentBase
{
    /// <summary>How long a presence outlasts its component, so that the next page can load its data and take the presence over.</summary>
    public static readonly TimeSpan HandoverTime = TimeSpan.FromMilliseconds(500);

    [Parameter]
    public TopicParameters View { get; set; } = null!;

    /// <summary>Identifies the topic's list in <see cref="PrerenderedData"/>.</summary>
    public static string QueryOf(string topic) => $"{nameof(PresenceView)}:{topic}";

    /// <summary>Renders the registered implementation for a public component.</summary>
    public static RenderFragment? For(IComponent component, IServiceProvider services, RendererInfo renderer, TopicParameters parameters)
    {
        ComponentErrors.RequireTopic(component, parameters.Topic);

        // A server that only prerenders WebAssembly pages registers no implementation, and renders nothing.
        if (services.GetService<Registration>() is not { } source)
            return renderer.IsInteractive ? throw ComponentErrors.NotSetUp(component) : null;

        return builder =>
        {
            builder.OpenComponent(0, source.Component);
            builder.AddComponentParameter(1, nameof(View), parameters);
            builder.CloseComponent();
        };
    }

    public sealed record Registration(Type Component);
}

/// <summary>The parameters of a component that joins or watches a topic.</summary>
/// <param name="Render">Renders the users; null to join without a list.</param>
internal sealed record TopicParameters(string Topic, string? Key, object? Meta, bool WatchOnly, RenderFragment<ListedKeys>? Render);

/// <summary>A list that is built during enumeration, so that showing only the count costs nothing in a large topic.</summary>
internal sealed class ListedKeys(int count, IEnumerable<ListedKey> keys) : IReadOnlyCollection<ListedKey>
{
    public int Count => count;

    public IEnumerator<ListedKey> GetEnumerator() => keys.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
