using System.Buffers.Binary;

namespace PresenceTracker.Messages;

/// <summary>
/// Waits until the messages in transit to and from this node have been delivered. A request and its replies travel in the same ordered
/// streams as those messages, and so arrive after them. Concurrent callers share a round. Thread-safe.
/// </summary>
internal sealed class MessageBarrier(MessageExchange exchange, TimeProvider time)
{
    public const string RequestChannel = "presence:barrier";
    public const string ReplyChannel = "presence:barrier-reply";

    // Nodes before 0.5 never reply.
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly HashSet<NodeId> _peers = [];
    private Round _round = new(0, []);
    private Task _last = Task.CompletedTask;
    private Task<bool>? _next;

    /// <returns>False if a peer did not reply in time.</returns>
    public Task<bool> TryPassAsync()
    {
        lock (_gate)
        {
            // A round in progress does not cover the messages that were sent after it began.
            _last = _next ??= RunRoundAfterAsync(_last);
            return _next;
        }
    }

    public void OnReachabilityChanged(NodeId peer, bool isReachable)
    {
        lock (_gate)
            _ = isReachable ? _peers.Add(peer) : _peers.Remove(peer);
    }

    public void OnRequest(NodeId from, ReadOnlyMemory<byte> number)
    {
        if (number.Length == sizeof(long))
            _ = SendAsync(ReplyChannel, number, from);
    }

    public void OnReply(NodeId from, ReadOnlyMemory<byte> number)
    {
        lock (_gate)
        {
            var isCurrent = BinaryPrimitives.TryReadInt64LittleEndian(number.Span, out var replied) && replied == _round.Number;
            if (isCurrent && _round.Awaited.Remove(from) && _round.Awaited.Count == 0)
                _round.Passed.SetResult();
        }
    }

    private async Task<bool> RunRoundAfterAsync(Task previous)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Round round;
        lock (_gate)
        {
            _next = null;
            if (_peers.Count == 0)
                return true;

            round = _round = new Round(_round.Number + 1, [.. _peers]);
        }

        var number = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(number, round.Number);
        _ = SendAsync(RequestChannel, number, to: null);
        await round.Passed.Task.WaitAsync(ReplyTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return round.Passed.Task.IsCompleted;
    }

    // If a send fails, the round times out.
    private async Task SendAsync(string channel, ReadOnlyMemory<byte> number, NodeId? to) =>
        await exchange
            .SendAsync(MessageCodec.Encode(channel, number), to, groups: null, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private sealed record Round(long Number, HashSet<NodeId> Awaited)
    {
        public TaskCompletionSource Passed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
