using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Blazor.Client;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker;

/// <summary>
/// The base of the components that show selected users, a page of users, counts or last-seen times. They work in every render mode, and do
/// not join a topic: add <see cref="TrackPresence"/> for that.
/// </summary>
/// <remarks>
/// The template is rendered once the first data has arrived. If a parameter is invalid or the server rejects the query, the reason is shown
/// in an element with the class <c>presence-removed</c>. An interactive component keeps retrying.
/// </remarks>
/// <typeparam name="TResult">What the template receives.</typeparam>
[CacheBehavior(CacheBehavior.Throw)]
[CacheCondition(CacheVaryBy.User)]
public abstract class PresenceViewBase<TResult> : ComponentBase, IDisposable
{
    // A node that is starting has no data until it is ready, which must not hold up the response for long.
    private const int StaticRenderTimeoutSeconds = 5;

    private PageConnection? _connection; // Shares one client among the page's components, and keeps it connected while any uses it.
    private PresenceHubClient? _client;
    private HubView? _view; // The live query: the server keeps its result up to date.
    private string? _parameterError;
    private bool _isRenderQueued;
    private TResult? _prerendered; // Shown until the first view has its data or an error.

    private protected PresenceViewBase() { }

    /// <summary>The template that renders the result.</summary>
    [Parameter]
    [EditorRequired]
    public RenderFragment<TResult>? ChildContent { get; set; }

    /// <summary>The parameters that select the data.</summary>
    private protected abstract object?[] Query { get; }

    [Inject]
    private IServiceProvider Services { get; set; } = null!;

    private PrerenderedData Prerendered => Services.GetRequiredService<PrerenderedData>();

    private string QueryText => GetType().Name + PrerenderedJson.Write(Query);

    /// <summary>Closes the view. Blazor calls it when the component is removed.</summary>
    public void Dispose()
    {
        GC.SuppressFinalize(this);
        if (_client is not null)
            _ = _connection!.ReleaseAsync(_view); // Also disposes the view, after the current render.
        (_client, _view) = (null, null);
    }

    protected override async Task OnParametersSetAsync()
    {
        _connection ??= Services.GetService<PageConnection>();
        if (!RendererInfo.IsInteractive && _connection is not { IsInProcess: true })
            return; // Static rendering and prerendering get data only from a client that runs within the server.

        if (_client is null)
        {
            _client = _connection?.Acquire() ?? throw ComponentErrors.NotSetUp(this);
            if (RendererInfo.IsInteractive && Prerendered.Take(QueryText) is string json)
                _prerendered = PrerenderedJson.Read<TResult>(json, _connection.JsonOptions);
        }

        try
        {
            _parameterError = null;
            Show(ApplyParameters(_client, _view));
        }
        catch (ArgumentException invalid)
        {
            // Parameters often come from the URL, and an exception would break the whole page.
            _parameterError = invalid.Message;
            Show(null);
        }

        if (!RendererInfo.IsInteractive && _view is not null)
        {
            await _view
                .WaitUntilActiveAsync()
                .WaitAsync(TimeSpan.FromSeconds(StaticRenderTimeoutSeconds), _client.Reconciler.Loop.Time)
                .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            if (AssignedRenderMode is not null && _view is { HasLoaded: true })
                Prerendered.Save(this, AssignedRenderMode, QueryText, PrerenderedJson.Write(ResultOf(_view)));
        }
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.AddContent(0, ComponentErrors.Alert(_parameterError ?? _view?.Error?.Message));
        var live = _view is { HasLoaded: true } ? ResultOf(_view) : default;
        if (live is not null || _view is not { Error: null })
            _prerendered = default;
        if ((live ?? _prerendered) is { } result)
            builder.AddContent(1, ChildContent, result);
    }

    /// <returns>The current view with its query updated, or a new view if there is none or the topic has changed.</returns>
    private protected abstract HubView ApplyParameters(PresenceHubClient client, HubView? current);

    private protected abstract TResult ResultOf(HubView view);

    private void Show(HubView? view)
    {
        if (view == _view)
            return;

        _view?.Dispose();
        (_view, _prerendered) = (view, _view is null ? _prerendered : default);
        if (view is not null && RendererInfo.IsInteractive)
        {
            view.Changed += QueueRender;
            view.StatusChanged += _ => QueueRender();
        }
    }

    private void QueueRender()
    {
        if (Interlocked.Exchange(ref _isRenderQueued, true))
            return;

        _ = InvokeAsync(() =>
        {
            Volatile.Write(ref _isRenderQueued, false);
            PageUpdates.Run(StateHasChanged);
        });
    }
}
