using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.HtmlRendering.Infrastructure;
using Microsoft.AspNetCore.Components.Infrastructure;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.AspNetCore.Components.Web.HtmlRendering;
using Microsoft.Extensions.Logging.Abstractions;

namespace PresenceTracker.Tests.Blazor;

/// <summary>Renders a component interactively, with the services of a circuit or of a WebAssembly app.</summary>
internal class InteractivePage(IServiceProvider services) : StaticHtmlRenderer(services, NullLoggerFactory.Instance)
{
    private HtmlRootComponent _root;

    protected override RendererInfo RendererInfo { get; } = new("Test", isInteractive: true);

    /// <summary>The services of a WebAssembly app that connects to the server's hub.</summary>
    public static ServiceProvider BrowserServices(HubApp app, string? user, TimeProvider? time = null) =>
        new ServiceCollection()
            .AddLogging()
            .AddSingleton(time ?? TimeProvider.System)
            .AddSingleton<ComponentStatePersistenceManager>()
            .AddSingleton(services => services.GetRequiredService<ComponentStatePersistenceManager>().State)
            .AddSingleton<NavigationManager>(new Navigation(app.Url))
            .AddPresenceClient(user is null ? "hubs/presence" : $"hubs/presence?user={user}")
            .BuildServiceProvider();

    public Task RenderAsync(IComponent content) =>
        Dispatcher.InvokeAsync(() => (_root = BeginRenderingComponent(content, ParameterView.Empty)).QuiescenceTask);

    public Task<string> HtmlAsync() => Dispatcher.InvokeAsync(() => _root.ToHtmlString());

    public Task ShowsAsync(string text) => WaitForHtmlAsync(text, html => html.Contains(text, StringComparison.Ordinal));

    public Task ShowsOnlyAsync(string text) => WaitForHtmlAsync(text, html => html == text);

    public Task WaitForHtmlAsync(string description, Func<string, bool> matches) =>
        Eventually.HoldsAsync(description, Expect.WaitTimeout, async () => await HtmlAsync() is var html && matches(html) ? null : html);

    protected override IComponentRenderMode GetComponentRenderMode(IComponent component) => RenderMode.InteractiveAuto;

    private sealed class Navigation : NavigationManager
    {
        public Navigation(Uri url) => Initialize($"{url}", $"{url}");
    }
}
