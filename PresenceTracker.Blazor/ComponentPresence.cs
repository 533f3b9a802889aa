namespace PresenceTracker.Blazor;

/// <summary>Lists a Blazor page's user in a topic for one component. The components that hold a topic share one presence there.</summary>
/// <param name="onRemovalChanged">Called on any thread when <see cref="RemovalReason"/> has changed.</param>
internal sealed class ComponentPresence(CircuitPresence page, Func<Task> onRemovalChanged)
{
    private string? _topic;

    /// <summary>Whether the page retries, with backoff, a join that the authorizer or a limit has rejected.</summary>
    public bool RetriesRejections { get; init; }

    /// <summary>The key of the presence that the component lost when the page's user changed.</summary>
    public string? FormerKey { get; set; }

    /// <summary>Why the user is not listed; null if they are, or if the component has not joined.</summary>
    public string? RemovalReason => _topic is null ? null : page.Find(_topic)?.Removal?.Message;

    public Task OnRemovalChangedAsync() => onRemovalChanged();

    /// <summary>The component was removed. The user leaves shortly, unless another component takes the presence over.</summary>
    public Task HandOverAsync() =>
        Interlocked.Exchange(ref _topic, null) is { } topic ? page.HandOverAsync(this, topic) : Task.CompletedTask;

    /// <summary>Joins the topic, and then leaves the previous one, so that friends do not see the user go offline in between.</summary>
    /// <param name="topic">Null to only leave.</param>
    /// <param name="isInteractive">False during prerendering, which only records that the page will join once its circuit starts.</param>
    public async Task MoveToAsync(string? topic, string? key = null, object? meta = null, bool isInteractive = true)
    {
        var (previous, serialized) = (_topic, topic is null || meta is null || !isInteractive ? null : page.Tracker.CreateMeta(meta));
        _topic = topic;
        try
        {
            await JoinAsync();
        }
        catch (InvalidOperationException)
        {
            // The component that this one replaces may still hold the topic under another key. Retry after Blazor has disposed it.
            await Task.Yield();
            await JoinAsync();
        }
        finally
        {
            if (previous is not null && previous != _topic)
                await page.RemoveHolderAsync(this, previous);
        }

        Task JoinAsync() =>
            topic is null || topic != _topic ? Task.CompletedTask
            : isInteractive ? page.AddHolderAsync(this, topic, key, serialized)
            : page.ExpectJoinAsync(topic, key);
    }
}
