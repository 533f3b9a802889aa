using System.Net.Sockets;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Generates a <see cref="HubWorkload"/>, and times the delivery of each change to each client.</summary>
/// <param name="ports">The servers. The members of each room are spread evenly over them.</param>
internal sealed class HubClients(HubWorkload workload, int[] ports)
{
    // A change ID is the sender's sequence number times this limit, plus the sender's user number. Sequence number 0 is the join.
    private const int UsersMax = 5_000;

    // Few enough to fit into the server's accept backlog.
    private const int ConcurrentJoinsMax = 200;

    // The default of SignalR's clients.
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromSeconds(60);

    // An online list is treated as one room.
    private readonly int _roomSize = workload.RoomSize ?? UsersMax;
    private readonly int[] _updateOrder = Shuffled(workload.Users);
    private readonly Client[] _clients = new Client[UsersMax];
    private readonly Lock _lock = new();
    private LatencyHistogram _latencies = new();
    private int _count;
    private int _updates;

    /// <summary>Connects the initial users, and waits until each lists its whole room.</summary>
    /// <returns>The elapsed time.</returns>
    public TimeSpan Connect()
    {
        var since = Stopwatch.StartNew();
        while (_count < workload.Users)
        {
            if (_count >= ConcurrentJoinsMax)
                WaitForDelivery(_clients[_count - ConcurrentJoinsMax], _clients[_count - ConcurrentJoinsMax]);
            AddClient();
        }

        WaitForAllDeliveries();
        return since.Elapsed;
    }

    /// <summary>Makes changes at a fixed rate, however slow the servers are, and then waits until all have been delivered.</summary>
    /// <returns>The number of changes.</returns>
    public int MakeChangesUntil(Task stop)
    {
        var changes = 0;
        for (var since = Stopwatch.StartNew(); !stop.IsCompleted; Thread.Sleep(1))
        {
            for (var due = since.Elapsed.TotalSeconds * workload.ChangesPerSecond; changes < due; changes++)
            {
                if (workload.RoomSize is null)
                    AddClient();
                else
                    UpdateNextClient();
            }
        }

        WaitForAllDeliveries();
        return changes;
    }

    /// <summary>Reports the deliveries since the previous call.</summary>
    public DeliveryReport TakeReport()
    {
        lock (_lock)
        {
            (var latencies, _latencies) = (_latencies, new LatencyHistogram());
            var dropped = _clients.Take(_count).Count(client => client.IsDropped);
            return new DeliveryReport(latencies.Count, latencies.Quantile(0.5), latencies.Quantile(0.99), dropped);
        }
    }

    // Each room gets changes at irregular times, but each user sends at a regular interval that stays below the hub's rate limits.
    private static int[] Shuffled(int count)
    {
        int[] users = [.. Enumerable.Range(0, count)];
        new Random(1).Shuffle(users);
        return users;
    }

    private static async Task SendPingsAsync(Client client)
    {
        // Clients connect in a burst, so their pings are spread over the interval.
        await Task.Delay(PingInterval * (client.User * 7919 % UsersMax) / UsersMax);
        for (; !client.IsDropped; await Task.Delay(PingInterval))
            client.Connection.Send("""{"type":6}""");
    }

    private void AddClient()
    {
        var user = _count++;
        _clients[user] = new Client(user, _roomSize, new RawHubConnection(id => RecordDelivery(_clients[user], id)));
        _ = RunAsync(_clients[user]);
    }

    private async Task RunAsync(Client client)
    {
        var (port, change) = (ports[client.User % ports.Length], BeginChange(client));
        try
        {
            if (workload.RoomSize is null)
            {
                // The user ID is as long as a GUID.
                await client.Connection.ConnectAsync(port, $"{PresenceHubProgram.OnlinePath}?user={change.PadLeft(36, '0')}");
            }
            else
            {
                await client.Connection.ConnectAsync(port, PresenceHubProgram.RoomsPath);
                Invoke(client, "Join", $"\"u{client.User}\",{{\"v\":\"{change}\"}}");
            }

            _ = SendPingsAsync(client);
            await client.Connection.ReadUntilClosedAsync();
        }
        catch (Exception error) when (error is IOException or SocketException)
        {
            await Console.Error.WriteLineAsync($"Client {client.User} was dropped: {error.Message}");
        }

        lock (_lock)
            client.IsDropped = true;
    }

    private void UpdateNextClient()
    {
        var client = _clients[_updateOrder[_updates++ % _updateOrder.Length]];
        Invoke(client, "Update", $$"""{"v":"{{BeginChange(client)}}"}""");
    }

    private void Invoke(Client client, string method, string arguments)
    {
        // The size keeps the topics of consecutive workloads apart.
        var topic = $"room:{_roomSize}:{client.User / _roomSize}";
        client.Connection.Send($$"""{"type":1,"invocationId":"1","target":"{{method}}","arguments":["{{topic}}",{{arguments}}]}""");
    }

    private string BeginChange(Client sender)
    {
        lock (_lock)
        {
            var id = (sender.SentAt.Count * UsersMax) + sender.User;
            sender.SentAt.Add(Stopwatch.GetTimestamp());
            return $"{RawHubConnection.ChangePrefix}{id}";
        }
    }

    private void RecordDelivery(Client receiver, int changeId)
    {
        var (sequence, sender) = Math.DivRem(changeId, UsersMax);
        lock (_lock)
        {
            // A batch may replace an update with the sender's next one. Both count as delivered now, each with its own latency.
            for (ref var received = ref receiver.Received[sender % _roomSize]; received <= sequence; received++)
            {
                // Changes from before the receiver connected belong to its initial list.
                var sentAt = _clients[sender].SentAt[received];
                if (sentAt >= receiver.SentAt[0])
                    _latencies.Record(Stopwatch.GetElapsedTime(sentAt));
            }
        }
    }

    private void WaitForAllDeliveries()
    {
        foreach (var room in _clients.Take(_count).Chunk(_roomSize))
        {
            foreach (var receiver in room)
                WaitForDelivery(receiver, room);
        }
    }

    private void WaitForDelivery(Client receiver, params Client[] senders)
    {
        bool IsDelivered(Client sender) => sender.IsDropped || receiver.Received[sender.User % _roomSize] == sender.SentAt.Count;

        for (var since = Stopwatch.StartNew(); since.Elapsed < DeliveryTimeout; Thread.Sleep(5))
        {
            lock (_lock)
            {
                if (receiver.IsDropped || Array.TrueForAll(senders, IsDelivered))
                    return;
            }
        }

        throw new TimeoutException($"Client {receiver.User} of '{workload.Name}' did not receive all changes within {DeliveryTimeout}.");
    }

    private sealed class Client(int user, int roomSize, RawHubConnection connection)
    {
        public int User => user;

        public RawHubConnection Connection => connection;

        /// <summary>The timestamps of this client's changes, by sequence number.</summary>
        public List<long> SentAt { get; } = [];

        /// <summary>The number of changes received from each member of the room.</summary>
        public ushort[] Received { get; } = new ushort[roomSize];

        public bool IsDropped { get; set; }
    }
}

/// <summary>The number of deliveries, their latency in milliseconds, and the number of clients that have lost their connection.</summary>
internal sealed record DeliveryReport(long Deliveries, double Median, double Percentile99, int Dropped);
