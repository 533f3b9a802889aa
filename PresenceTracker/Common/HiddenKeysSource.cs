using System.Runtime.CompilerServices;

namespace PresenceTracker;

/// <summary>Holds the keys that appear offline to one client (such as blocked users), and signals when they change. Thread-safe.</summary>
internal sealed class HiddenKeysSource
{
    private readonly Lock _gate = new();
    private volatile HiddenKeys? _current;
    private TaskCompletionSource? _nextChange;

    /// <summary>Raised on any thread after <see cref="Current"/> has changed. Handlers must not block or throw.</summary>
    public event Action? Changed;

    /// <summary>Returns the same object until the keys change.</summary>
    /// <exception cref="InvalidOperationException">The keys are not loaded, so nothing may be shown to the client yet.</exception>
    public HiddenKeys Current => _current ?? throw new InvalidOperationException("The client's hidden keys have not been loaded.");

    /// <inheritdoc cref="HiddenKeys.Bytes"/>
    public long Bytes => _current?.Bytes ?? 0;

    public void Set(HiddenKeys keys)
    {
        lock (_gate)
        {
            if (_current?.SetEquals(keys) == true)
                return;

            _current = keys;
            _nextChange?.SetResult();
            _nextChange = null;
        }

        // Suppress the execution context, so that the work that handlers start, such as calling the enricher, does not run as this client.
        using (ExecutionContext.SuppressFlow())
            Changed?.Invoke();
    }

    /// <summary>Yields each item with the hidden keys that apply to it. A change of those keys is yielded with a null item.</summary>
    /// <param name="hidden">The hidden keys that the reader has applied so far.</param>
    public async IAsyncEnumerable<(T? Item, HiddenKeys Hidden)> MergeWith<T>(
        IAsyncEnumerable<T> items,
        HiddenKeys hidden,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
        where T : class
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var reader = items.GetAsyncEnumerator(end.Token);
        await using var readerLifetime = reader.ConfigureAwait(false);
        var next = reader.MoveNextAsync().AsTask();
        try
        {
            while (true)
            {
                await Task.WhenAny(next, WhenChangedFrom(hidden)).ConfigureAwait(false);
                if (hidden != Current)
                {
                    yield return (null, hidden = Current);
                    continue;
                }

                if (!await next.ConfigureAwait(false))
                    yield break;

                yield return (reader.Current, hidden);
                next = reader.MoveNextAsync().AsTask();
            }
        }
        finally
        {
            // An enumerator must not be disposed while it is still waiting.
            await end.CancelAsync().ConfigureAwait(false);
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task WhenChangedFrom(HiddenKeys hidden)
    {
        lock (_gate)
            return hidden == _current ? (_nextChange ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task : Task.CompletedTask;
    }
}
