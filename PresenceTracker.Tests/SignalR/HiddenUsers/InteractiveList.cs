using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.HtmlRendering.Infrastructure;
using Microsoft.AspNetCore.Components.RenderTree;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Blazor;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.HiddenUsers;

// A renderer is the only way to see each render without a browser.
#pragma warning disable BL0006

/// <summary>Renders an interactive <see cref="PresenceList"/>, and passes each render to a screen as a state.</summary>
internal sealed class InteractiveList(BlazorPage page, Screen screen) : StaticHtmlRenderer(page.Services, NullLoggerFactory.Instance)
{
    // Null if the current render shows no list.
    private TopicView? _rendered;

    protected override RendererInfo RendererInfo { get; } = new("Server", isInteractive: true);

    public static async Task<IAsyncDisposable> RenderAsync(BlazorPage page, string topic, Screen screen)
    {
        await page.ConnectAsync();
        var list = new InteractiveList(page, screen);
        RenderFragment<TopicView> template = room => _ => list._rendered = room;
        var parameters = ParameterView.FromDictionary(
            new Dictionary<string, object?>
            {
                ["Topic"] = topic,
                ["WatchOnly"] = true,
                ["ChildContent"] = template,
            }
        );
        await list.Dispatcher.InvokeAsync(() => list.BeginRenderingComponent(typeof(PresenceList), parameters).QuiescenceTask).InTime();
        return list;
    }

    protected override Task UpdateDisplayAsync(in RenderBatch renderBatch)
    {
        screen.Receive("presence_state", PresencePayload.State(_rendered ?? TopicView.Empty(""), new Dictionary<string, Meta>()));
        _rendered = null;
        return Task.CompletedTask;
    }
}
