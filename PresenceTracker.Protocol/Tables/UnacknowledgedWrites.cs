using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Tables;

/// <summary>The callers that wait until the neighbors have their writes to a table. Each waits for a second at most.</summary>
/// <param name="isAcknowledged">Whether the writes up to a version of the table need no further wait.</param>
internal sealed class UnacknowledgedWrites(Func<ulong, bool> isAcknowledged)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly Queue<(ulong Version, MonotonicTime Due, Action Complete)> _writes = [];
    private bool _isScheduled;

    /// <param name="version">The version of the table that includes the write.</param>
    public void Add(ulong version, Action complete, IPartContext context) => _writes.Enqueue((version, context.Now + Timeout, complete));

    /// <summary>Sees each message of the table's part, including <see cref="Overdue"/>, after the part has handled it.</summary>
    public void Observe(object message, IPartContext context)
    {
        var overdueAt = (message as Overdue)?.At;
        _isScheduled &= overdueAt is null;
        while (_writes.TryPeek(out var oldest) && (oldest.Due <= overdueAt || oldest.Due <= context.Now || isAcknowledged(oldest.Version)))
            _writes.Dequeue().Complete();

        if (_isScheduled || !_writes.TryPeek(out var next))
            return;

        _isScheduled = true;
        context.Schedule(new Overdue(next.Due), next.Due - context.Now);
    }

    public sealed record Overdue(MonotonicTime At);
}
