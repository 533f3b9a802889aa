using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

// The limits and access checks of views: live queries for selected keys, a page of a topic, or the counts of several topics.
internal sealed partial class ClientSession
{
    // Each counted topic costs an authorizer call, so their rate is limited to this multiple of the connection's call limits.
    private const int CountedTopicsPerCall = 100;

    // Shorter than the 30 s after which our clients give up a connection that does not reply.
    private static readonly TimeSpan CountsCheckTimeout = TimeSpan.FromSeconds(20);

    private TokenBucket? _countedTopics;
    private long _viewBytes;

    /// <summary>Charges a view to the connection's byte budget. A negative amount releases it.</summary>
    public void AddViewBytes(long bytes) => Interlocked.Add(ref _viewBytes, bytes);

    /// <param name="others">The client's other views.</param>
    /// <returns>The query, without the topics that the client may not count.</returns>
    public async Task<ViewQuery> CheckViewAsync(ViewQuery query, ViewQuery[] others, CancellationToken cancellationToken)
    {
        CheckViewLimits(query, [query, .. others]);
        if (query.Topic is not null)
        {
            await CheckListAsync(query.Topic, cancellationToken);
            return query;
        }

        EnforceCallRateLimit();
        EnforceCountedTopicsRateLimit(query.Topics.Length);
        using var timeout = new CancellationTokenSource(CountsCheckTimeout, _registry.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            return query.WithTopics(await FindListableAsync(query.Topics, end.Token));
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw CheckFailed.ToException();
        }
    }

    /// <summary>Returns the topics that the client may list. Throws if it may not read anything at all. Thread-safe.</summary>
    public async Task<string[]> FindListableAsync(string[] topics, CancellationToken cancellationToken)
    {
        var requester = Requester;
        _policy.CheckRules(requester, topic: null, key: null)?.Throw();
        var isAllowed = new bool[topics.Length];
        var parallel = new ParallelOptions
        {
            MaxDegreeOfParallelism = ParallelChecks.MaxDegreeOfParallelism,
            CancellationToken = cancellationToken,
        };
        await Parallel.ForAsync(0, topics.Length, parallel, async (index, token) =>
        {
            try
            {
                isAllowed[index] = await _policy.CheckListAsync(requester, topics[index], token) is null;
            }
            catch (PresenceRefusedException)
            {
                // An authorizer can also reject a topic by throwing.
            }
        });
        return [.. topics.Where((_, index) => isAllowed[index])];
    }

    private void CheckViewLimits(ViewQuery query, ViewQuery[] all)
    {
        var (items, bytes) = (all.Sum(view => view.ItemsMax), all.Sum(view => view.Bytes));
        CheckCount("views of a connection", all.Length, _options.ViewsMax, nameof(PresenceHubOptions.ViewsMax));
        CheckCount("keys of a view", query.Keys.Length, _options.KeysMax, nameof(PresenceHubOptions.KeysMax));
        CheckCount("keys, page rows and topics in all views", items, _options.ViewKeysMax, nameof(PresenceHubOptions.ViewKeysMax));

        // Hidden keys can use half of the budget, so at least a quarter is left for the send queue.
        var bytesMax = _options.ConnectionQueueBytesMax / 4;
        if (bytes > bytesMax)
        {
            throw new PresenceRefusedException(
                $"This connection's views would use {bytes} bytes, which exceeds the limit of {bytesMax} "
                    + "(a quarter of the option ConnectionQueueBytesMax).",
                PresenceErrorCode.LimitExceeded
            );
        }
    }

    private void EnforceCountedTopicsRateLimit(int count)
    {
        var burst = int.CreateSaturating((long)CountedTopicsPerCall * _options.CallsBurst);
        var perSecond = CountedTopicsPerCall * _options.CallsPerSecond;
        if (!(_countedTopics ??= new TokenBucket(burst, perSecond)).TryTake(_registry.Time.GetElapsedTime(_began), count))
        {
            const string Options = $"{nameof(PresenceHubOptions.CallsBurst)}, {nameof(PresenceHubOptions.CallsPerSecond)}";
            throw TokenBucket.Exceeded("topics in new counts views", burst, perSecond, Options);
        }
    }
}
