using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.Blazor.Client;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.Blazor;

/// <summary>
/// Implements <see cref="TrackPresence"/> on the server: keeps the page in a topic, and retries a rejected join. Several components
/// (holders) can share the page's presence, which ends when the last of them is removed.
/// </summary>
internal sealed class CircuitJoin(CircuitPresence circuit, Tracker tracker) : ComponentBase, IAsyncDisposable
{
    private (string Topic, string? Key)? _joined;
    private string? _removalReason;

    // Incremented to end the retry loop that is running.
    private int _retryGeneration;

    [Parameter]
    public TopicParameters Parameters { get; set; } = null!;

    public async ValueTask DisposeAsync()
    {
        circuit.Removed -= OnRemoved;
        circuit.Rejoined -= CheckRemoval;
        var topic = _joined?.Topic;
        _joined = null;
        await (topic is null ? Task.CompletedTask : circuit.RemoveHolderAsync(this, topic));
    }

    protected override void OnInitialized()
    {
        circuit.Removed += OnRemoved;
        circuit.Rejoined += CheckRemoval;
    }

    protected override async Task OnParametersSetAsync()
    {
        var (topic, key, previous) = (Parameters.Topic, Parameters.Key, _joined);
        if (!RendererInfo.IsInteractive)
        {
            await circuit.ExpectJoinAsync(topic, key);
            return;
        }

        // The join goes first, so that friends do not see the user go offline in between.
        _joined = (topic, key);
        await JoinAsync(topic);
        if (previous is { Topic: var left } && left != _joined?.Topic)
            await circuit.RemoveHolderAsync(this, left);
        if (previous != (topic, key))
            CheckRemoval(topic);
    }

    protected override void BuildRenderTree(RenderTreeBuilder builder) => builder.AddContent(0, ComponentErrors.Alert(_removalReason));

    private async Task JoinAsync(string topic)
    {
        try
        {
            await AddHolderAsync();
        }
        catch (InvalidOperationException)
        {
            // The component that this one replaces may still hold the topic under another key. Retry after Blazor has disposed it.
            await Task.Yield();
            await (_joined?.Topic == topic ? AddHolderAsync() : Task.CompletedTask);
        }

        Task AddHolderAsync() =>
            circuit.AddHolderAsync(this, topic, Parameters.Key, Parameters.Meta is null ? null : tracker.CreateMeta(Parameters.Meta));
    }

    private void OnRemoved(string topic, string _) => CheckRemoval(topic);

    private void CheckRemoval(string topic) =>
        circuit.Background.Observe(
            nameof(TrackPresence),
            InvokeAsync(() => _joined?.Topic == topic ? ShowRemovalAndRetryAsync(topic) : Task.CompletedTask)
        );

    private async Task ShowRemovalAndRetryAsync(string topic)
    {
        var generation = ++_retryGeneration;
        for (var failures = 0; circuit.Find(topic) is var joined && IsCurrent(); failures++)
        {
            _removalReason = joined?.Removal?.Message;
            StateHasChanged();
            if (joined is not { CanRetry: true })
                return;

            await Task.Delay(RetryDelay.Of(failures, Random.Shared.NextDouble()));
            if (IsCurrent())
                await circuit.RetryJoinAsync(topic, Parameters.Key);
        }

        bool IsCurrent() => generation == _retryGeneration && _joined?.Topic == topic;
    }
}
