using System.Collections.Concurrent;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Hub clients in rooms of ten, which send values in turn, and remember the latest value of each room member.</summary>
internal sealed class UpdatingCrowd(Senders senders) : IDisposable
{
    public const int Size = 900;
    public const int RoomSize = 10;

    // A prime, so that consecutive updates go to different rooms and servers.
    private const long Stride = 7919;

    // The ID of an awaited call, so that its reply is reported like an update. Updates are numbered from 1.
    private const int ReplyId = 0;

    private readonly ConcurrentDictionary<int, RawHubConnection> _clients = new();
    private readonly int[] _latest = new int[Size];
    private readonly int[,] _lastSeen = new int[Size, RoomSize];
    private readonly int?[] _inFlight = new int?[Size];
    private readonly ConcurrentDictionary<int, long> _createdAt = new();
    private readonly Lock _lock = new();
    private int _updates;

    public bool SendsMessages => senders is Senders.Messages or Senders.AwaitedMessages;

    private bool AwaitsReplies => senders is Senders.AwaitedMetas or Senders.AwaitedMessages;

    /// <summary>The number of clients that lack the last value of a member of their room.</summary>
    public int Stale =>
        Enumerable
            .Range(0, Size)
            .Count(client =>
                Enumerable
                    .Range(client / RoomSize * RoomSize, RoomSize)
                    .Any(member => _lastSeen[client, member % RoomSize] != _latest[member])
            );

    public static IEnumerable<string> Rooms => Enumerable.Range(0, Size / RoomSize).Select(room => $"room:{room}");

    public async Task JoinAsync(int number, HubProcess server)
    {
        var client = _clients[number] = new RawHubConnection(update =>
        {
            if (update == ReplyId)
            {
                OnReply(number);
                return;
            }

            // A diff also contains the meta that was replaced.
            ref var seen = ref _lastSeen[number, SenderOf(update) % RoomSize];
            seen = Math.Max(seen, update);
        });
        await client.ConnectAsync(server.Url.Port, PresenceHubProgram.RoomsPath);
        Call(number, "Join", [$"\"u{number}\"", "{}"]);
        if (SendsMessages)
            Call(number, "ListenToTopic", []);

        // A client that is disconnected counts as stale.
        _ = client.ReadUntilClosedAsync();
    }

    public void UpdateNext()
    {
        var sender = SenderOf(++_updates);
        _createdAt[_updates] = Stopwatch.GetTimestamp();
        lock (_lock)
        {
            _latest[sender] = _updates;
            if (_inFlight[sender] is null)
                SendLatest(sender);
        }
    }

    /// <summary>Records the age of every value that a client displays now.</summary>
    public void SampleAges(LatencyHistogram ages)
    {
        foreach (var update in _lastSeen)
        {
            if (_createdAt.TryGetValue(update, out var createdAt))
                ages.Record(Stopwatch.GetElapsedTime(createdAt));
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            // A late reply must not cause a send on a closed socket.
            Array.Clear(_inFlight);
            foreach (var client in _clients.Values)
                client.Dispose();
        }
    }

    private static int SenderOf(int update) => (int)(update * Stride % Size);

    private void OnReply(int sender)
    {
        lock (_lock)
        {
            if (_inFlight[sender] < _latest[sender])
                SendLatest(sender);
            else
                _inFlight[sender] = null;
        }
    }

    private void SendLatest(int sender)
    {
        var update = _latest[sender];
        _inFlight[sender] = AwaitsReplies ? update : null;
        var value = $$"""{"id":"{{RawHubConnection.ChangePrefix}}{{update}}","at":{{_createdAt[update]}}}""";
        if (SendsMessages)
            Call(sender, "SendToTopic", ["\"cursor\"", value], AwaitsReplies);
        else
            Call(sender, "Update", [value], AwaitsReplies);
    }

    private void Call(int client, string method, string[] afterTopic, bool isAwaited = false)
    {
        var id = isAwaited ? $"{RawHubConnection.ChangePrefix}{ReplyId}" : "1";
        var arguments = string.Join(',', afterTopic.Prepend($"\"room:{client / RoomSize}\""));
        _clients[client].Send($$"""{"type":1,"invocationId":"{{id}}","target":"{{method}}","arguments":[{{arguments}}]}""");
    }
}
