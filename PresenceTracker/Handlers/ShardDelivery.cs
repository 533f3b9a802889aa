using PresenceTracker.Protocol.Reporting;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>Passes the events of one shard to an <c>EveryNode</c> or <c>OwnNode</c> handler, in batches.</summary>
internal sealed class ShardDelivery(HandlerCalls calls, WaitingEvents waiting)
{
    private readonly Queue<HandlerEvent> _unattempted = [];

    /// <summary>The number of undelivered events that have been read.</summary>
    public int Count => _unattempted.Count + waiting.Count;

    /// <returns>False for null.</returns>
    public bool TryAdd(IEnumerable<HandlerEvent>? events)
    {
        foreach (var next in events ?? [])
            _unattempted.Enqueue(next);
        return events is not null;
    }

    /// <inheritdoc cref="WaitingEvents.TakeMergedCount"/>
    public int TakeMergedCount() => waiting.TakeMergedCount();

    /// <param name="tryRead">Returns the events of the next diff. The others stay in the subscription, which handles an overflow.</param>
    public async Task DeliverBatchAsync(Func<IEnumerable<HandlerEvent>?> tryRead, CancellationToken cancellationToken)
    {
        var batch = waiting.BeginBatch();
        var countMax = batch.Count + ReportingOptions.BatchMax;
        while (batch.Count < countMax && waiting.MakeRoom() && (_unattempted.Count > 0 || TryAdd(tryRead())))
        {
            if (_unattempted.TryDequeue(out var next))
                waiting.Add(next.ToKeyEvent(), batch);
        }

        var (postponed, dropped) = await calls.HandleAsync(batch.ConvertAll(HandlerEvent.OfDated), cancellationToken).ConfigureAwait(false);
        waiting.Complete([.. postponed.Select(index => batch[index])], [.. dropped.Select(index => batch[index])]);
    }
}
