using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Diagnostics;
using PresenceTracker.Load;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>
/// The memory that the backplane spends on messages that wait for this node's clients, over all hubs, and its metrics. It is separate from
/// the <see cref="SendBudget"/> of presence sessions, so that neither can starve the other. Thread-safe.
/// </summary>
internal sealed partial class BackplaneBudget : NodeMeter
{
    private static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PaceInterval = TimeSpan.FromMilliseconds(5);

    private readonly ConcurrentDictionary<BackplaneClient, bool> _clients = new();
    private readonly ConcurrentDictionary<RemoteGroupChanges, bool> _groupChanges = new();
    private readonly Lock _freeMemoryLock = new();
    private readonly ILogger _logger;
    private readonly Counter<long> _disconnected;
    private readonly Counter<long> _rejected;
    private readonly Counter<long> _unsent;

    public BackplaneBudget(Tracker tracker, IOptions<PresenceHubOptions> options, ILogger<BackplaneBudget> logger)
        : base(tracker.Self.Address)
    {
        (Background, Time, _logger) = (tracker.Background, tracker.SystemClock, logger);
        ClientBytesMax = options.Value.ConnectionQueueBytesMax;
        GroupChangeBytesMax = Math.Max(options.Value.NodeQueueBytesMax / 8, MemoryBudget.Fit(16 * 1024 * 1024));
        Messages = new BytePool(options.Value.NodeQueueBytesMax / 2);
        Copies = new CopyLimiter(options.Value.NodeQueueBytesMax / 2);
        Meter.CreateObservableGauge(
            "presence.backplane.queued",
            Queued,
            "By",
            "Memory used by messages and group changes that are queued in the SignalR backplane."
        );
        _disconnected = Counter(
            "presence.backplane.disconnected",
            "{connection}",
            "SignalR connections that the backplane closed because its send queues were full."
        );
        _rejected = Counter(
            "presence.backplane.rejected",
            "{change}",
            "SignalR group adds and removes that failed because the queue for unreachable servers was full. "
                + "That queue holds group changes for connections whose server may be unreachable, so that they can be retried."
        );
        _unsent = Counter(
            "presence.backplane.unsent",
            "{message}",
            "Hub messages that did not reach other servers because this node had already left its cluster."
        );
    }

    public BackgroundTasks Background { get; }

    public TimeProvider Time { get; }

    public long ClientBytesMax { get; }

    /// <summary>For the pending group changes of one hub. The default holds about 60,000.</summary>
    public int GroupChangeBytesMax { get; }

    /// <summary>Queued messages. A message counts once, however many clients wait for it.</summary>
    public BytePool Messages { get; }

    /// <summary>Limits the memory for copies of large messages, which SignalR makes in the output buffer of each recipient.</summary>
    public CopyLimiter Copies { get; }

    /// <summary>The timestamp at which the last large message was copied for a client.</summary>
    public long CopyStartedAt { get; set; }

    public void Add(BackplaneClient client) => _clients[client] = true;

    public void Remove(BackplaneClient client) => _clients.TryRemove(client, out _);

    /// <summary>Includes a hub's pending group changes in the metrics.</summary>
    public void Add(RemoteGroupChanges changes) => _groupChanges[changes] = true;

    /// <summary>
    /// Disconnects the clients that have been stalled the longest if the queued messages exceed their limit. Call this before each new
    /// message, and not under the lock of a connection's send queue (<see cref="Outbox"/>).
    /// </summary>
    public void FreeMemoryIfFull()
    {
        if (!Messages.IsFull)
            return;

        lock (_freeMemoryLock)
        {
            if (!Messages.IsFull)
                return;

            // Frees a quarter, so that the scan is rare.
            var waiting = _clients.Keys.Where(client => client.Bytes > 0).OrderBy(client => client.ProgressAt);
            foreach (var client in waiting.TakeWhile(_ => Messages.Bytes > Messages.Max / 4 * 3))
            {
                client.Disconnect(nameof(PresenceHubOptions.NodeQueueBytesMax));
            }
        }
    }

    /// <summary>
    /// Applies backpressure to a sender, so that a burst does not disconnect healthy clients. The sender waits while all recipients have a
    /// backlog and one of them reads at least 1 MiB per second (<c>ProgressAt</c> is set after each MiB). A backlogged recipient that is
    /// not writing is blocked by the <see cref="Copies"/> limit. The sender waits for it if copies make progress or its queue is full.
    /// </summary>
    /// <param name="backlogged">The recipients that have a backlog.</param>
    /// <param name="areAllRecipients">Whether there are no other recipients on this node.</param>
    public async Task PaceAsync(List<BackplaneClient> backlogged, bool areAllRecipients)
    {
        while (backlogged.Exists(IsWorthWaitingFor))
            await Task.Delay(PaceInterval, Time).ConfigureAwait(false);

        bool IsWorthWaitingFor(BackplaneClient client) =>
            client.IsBacklogged
            && (
                client.IsWriting
                    ? areAllRecipients && IsRecent(client.ProgressAt)
                    : client.IsFull || IsRecent(Math.Max(client.ProgressAt, CopyStartedAt))
            );

        bool IsRecent(long timestamp) => Time.GetElapsedTime(timestamp) < StalledAfter;
    }

    public void Disconnected(string connectionId, string option)
    {
        _disconnected.Add(1, Node);
        LogDisconnected(connectionId, option);
    }

    public void GroupChangeRejected() => _rejected.Add(1, Node);

    public void SentAfterStop() => _unsent.Add(1, Node);

    private Measurement<long>[] Queued() =>
        [
            OfKind("Messages", Messages.Bytes),
            OfKind("Copies", Copies.Bytes),
            OfKind("GroupChanges", _groupChanges.Keys.Sum(hub => hub.PendingBytes)),
        ];

    [LoggerMessage(
        1103,
        LogLevel.Warning,
        "Closing connection {ConnectionId} because it reads hub messages too slowly (option: {Option})."
    )]
    private partial void LogDisconnected(string connectionId, string option);
}
