using System.Security.Claims;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.AspNetCore.Components.HtmlRendering.Infrastructure;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Blazor;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Access;

// A renderer is the only way to see each render without a browser.
#pragma warning disable BL0006

/// <summary>An interactive Blazor page with a <see cref="PresenceList"/>.</summary>
internal sealed class PageProbe(bool watchOnly, string? key = null) : Probe
{
    private BlazorPage _page = null!;
    private Renderer _renderer = null!;

    public override async Task OpenAsync(Visitor visitor)
    {
        _page = visitor.Cluster.NewPage(visitor);
        await _page.ConnectAsync();
        _renderer = new Renderer(_page.Services, this);
        var parameters = new Dictionary<string, object?>
        {
            ["Topic"] = visitor.Topic,
            ["WatchOnly"] = watchOnly,
            ["Key"] = key,
        };
        await _renderer
            .Dispatcher.InvokeAsync(() =>
                _renderer.BeginRenderingComponent(typeof(PresenceList), ParameterView.FromDictionary(parameters)).QuiescenceTask
            )
            .InTime();
        await UntilAsync(() => Code is not null || Received.Contains(visitor.MarkerKey(0), StringComparison.Ordinal));
    }

    /// <summary>A revalidating provider does the same when the user's sign-in has expired.</summary>
    public override Task<bool> TrySignOutAsync(Visitor visitor)
    {
        (
            (IHostEnvironmentAuthenticationStateProvider)_page.Services.GetRequiredService<AuthenticationStateProvider>()
        ).SetAuthenticationState(Task.FromResult(new AuthenticationState(new ClaimsPrincipal(new ClaimsIdentity()))));
        return Task.FromResult(true);
    }

    public override async ValueTask DisposeAsync()
    {
        await _renderer.DisposeAsync();
        await _page.DisposeAsync();
    }

    private sealed class Renderer(IServiceProvider services, PageProbe probe) : StaticHtmlRenderer(services, NullLoggerFactory.Instance)
    {
        protected override RendererInfo RendererInfo { get; } = new("Server", isInteractive: true);

        protected override Task UpdateDisplayAsync(in Microsoft.AspNetCore.Components.RenderTree.RenderBatch renderBatch)
        {
            if (renderBatch.DisposedComponentIDs.Count > 0)
                return Task.CompletedTask;

            using var html = new StringWriter();
            WriteComponentHtml(componentId: 0, html);
            probe.Record($"{html}");
            if ($"{html}".Contains("presence-removed") && !$"{html}".Contains("presence-list"))
                probe.RecordCode(NoCode);
            return Task.CompletedTask;
        }
    }
}
