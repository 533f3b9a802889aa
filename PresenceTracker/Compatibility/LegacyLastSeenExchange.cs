using System.Collections.Concurrent;
using System.Text.Json;
using PresenceTracker.Messages;
using PresenceTracker.Reading;

namespace PresenceTracker.Compatibility;

/// <summary>
/// Exchanges last-seen times with nodes of release 0.2, which do not replicate the table. Such a node asks one other node at its start,
/// and this node asks one of them. So the times survive a rolling upgrade and a rollback.
/// </summary>
internal sealed class LegacyLastSeenExchange(LastSeenTimes times, TimeProvider clock)
{
    // Release 0.2 sends full pages, so a shorter one is the last.
    private const int KeysPerPage = 10_000;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);
    private static readonly byte[] RequestPayload = "null"u8.ToArray();

    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly NodeRequests<DepartedKey[]> _requests = new(clock);
    private readonly ConcurrentDictionary<NodeId, bool> _nodesWithKeys = new();

    /// <summary>Completes when this node has an answer, or has stopped waiting for one.</summary>
    public Task Loaded => _loaded.Task;

    public async Task RunAsync(Tracker tracker)
    {
        try
        {
            var channel = await tracker.OpenChannelAsync("presence:last-seen").ConfigureAwait(false);
            await using var channelLifetime = channel.ConfigureAwait(false);
            tracker.Background.Observe("legacy-last-seen", AskAsync(tracker, channel));
            await foreach (var message in channel.Messages().ConfigureAwait(false))
            {
                if (message.Kind != NodeMessageKind.Content)
                    continue;

                if (message.Content.Span.SequenceEqual(RequestPayload))
                    await AnswerAsync(message.From, channel, tracker.Clock.GetUtcNow()).ConfigureAwait(false);
                else
                    ImportPage(message, tracker.Clock.GetUtcNow());
            }
        }
        catch (PresenceException)
        {
            // The node has stopped.
        }
    }

    // Ask the oldest node first, because it has the most history. If it has no keys, ask the next. Readiness waits for one timeout at
    // most.
    private async Task AskAsync(Tracker tracker, NodeChannel channel)
    {
        try
        {
            await tracker.Synced.ConfigureAwait(false);
            var nodes = tracker.Directory.Nodes.Where(node =>
                node is { State: MemberState.Up, Record: { TakesMessages: true, ReplicatesTables: false } }
            );
            foreach (var node in nodes.Select(node => node.Record.Node).OrderBy(node => node.Incarnation).ToList())
            {
                var lastPage = await _requests
                    .AskAsync(node, (_, token) => channel.SendAsync(RequestPayload, node, token), AnswerTimeout, CancellationToken.None)
                    .ConfigureAwait(false);
                if (_nodesWithKeys.ContainsKey(node))
                    return;
                if (lastPage is null)
                    _loaded.TrySetResult();
            }
        }
        catch (PresenceException)
        {
            // The node has stopped, or the queue to the other node is full.
        }
        finally
        {
            _loaded.TrySetResult();
        }
    }

    private async Task AnswerAsync(NodeId to, NodeChannel channel, DateTimeOffset now)
    {
        var keys = times
            .ToList()
            .OrderByDescending(seen => seen.At)
            .Select(seen => new DepartedKey(seen.Key, Math.Max(0, now.UtcTicks - seen.At) / TimeSpan.TicksPerSecond));
        try
        {
            // An empty page makes the other node ask the next one.
            foreach (var page in keys.Chunk(KeysPerPage).DefaultIfEmpty([]))
            {
                await channel.SendAsync(JsonSerializer.SerializeToUtf8Bytes(page), to).ConfigureAwait(false);
            }
        }
        catch (LimitExceededException)
        {
            // The queue to that node is full, so it does not get the rest.
        }
    }

    private void ImportPage(NodeMessage answer, DateTimeOffset now)
    {
        try
        {
            var page = JsonSerializer.Deserialize<DepartedKey[]>(answer.Content.Span) ?? [];
            foreach (var (key, secondsAgo) in page.Where(IsValid))
                times.Import(key, now.AddSeconds(-secondsAgo));
            if (page.Length > 0)
                _nodesWithKeys[answer.From] = true;
            if (page.Length < KeysPerPage)
                _requests.Replied(answer.From, page);
        }
        catch (JsonException)
        {
            // Ignore a malformed page.
        }
    }

    private static bool IsValid(DepartedKey departed) =>
        departed is { Key: not null, SecondsAgo: >= 0 and < int.MaxValue }
        && System.Text.Encoding.UTF8.GetByteCount(departed.Key) <= WireLimits.KeyBytesMax;

    private sealed record DepartedKey(string Key, long SecondsAgo);
}
