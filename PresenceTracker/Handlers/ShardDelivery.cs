using PresenceTracker.Protocol.Reporting;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>Passes the events of one shard to an <c>EveryNode</c> or <c>OwnNode</c> handler, in batches.</summary>
/// <param name="waitingMax">How many events can wait for retries before those of each key are merged.</param>
internal sealed class ShardDelivery(HandlerCalls calls, int waitingMax)
{
    private readonly Queue<HandlerEvent> _unattempted = [];
    private readonly WaitingEvents _waiting = new(waiting => waiting.Count >= waitingMax);

    /// <summary>The number of undelivered events that have been read.</summary>
    public int Count => _unattempted.Count + _waiting.Count;

    public bool AwaitsRetry => _waiting.Count > 0;

    public void AddRange(IEnumerable<HandlerEvent> events)
    {
        foreach (var next in events)
            _unattempted.Enqueue(next);
    }

    /// <inheritdoc cref="WaitingEvents.TakeMergedCount"/>
    public int TakeMergedCount() => _waiting.TakeMergedCount();

    /// <param name="tryRead">Adds the events of the next diff. The others stay in the subscription, which handles an overflow.</param>
    /// <returns>Whether any event has been delivered or dropped.</returns>
    public async Task<bool> DeliverBatchAsync(Func<bool> tryRead, CancellationToken cancellationToken)
    {
        var batch = _waiting.BeginBatch();
        var countMax = batch.Count + ReportingOptions.BatchMax;
        while (batch.Count < countMax && _waiting.MakeRoom() && (_unattempted.Count > 0 || tryRead()))
        {
            if (_unattempted.TryDequeue(out var next))
                _waiting.Add(next.ToKeyEvent(), batch);
        }

        var (postponed, dropped) = await calls.HandleAsync(batch.ConvertAll(HandlerEvent.OfDated), cancellationToken).ConfigureAwait(false);
        _waiting.Complete([.. postponed.Select(index => batch[index])], [.. dropped.Select(index => batch[index])]);
        return postponed.Count < batch.Count;
    }
}
