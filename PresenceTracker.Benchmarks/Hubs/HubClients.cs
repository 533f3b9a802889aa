using System.Net.Sockets;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Generates a <see cref="HubWorkload"/>, and times the delivery of each change to each client.</summary>
/// <param name="ports">The servers. The members of each room are spread evenly over them.</param>
internal sealed class HubClients(HubWorkload workload, ClientPlans plans, int[] ports)
{
    // A change ID is the sender's sequence number times this limit, plus the sender's user number. Sequence number 0 is the join.
    private const int UsersMax = ClientPlans.UsersMax;

    // Sent as the ID of the call that opens a view, so that its result is reported like a change.
    private const int ViewOpenedId = int.MaxValue;

    // Few enough to fit into the server's accept backlog.
    private const int ConcurrentJoinsMax = 200;

    // The default of SignalR's clients.
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromSeconds(60);

    private readonly int[] _updateOrder = Array.FindAll(Shuffled(plans.Updaters), user =>
        !workload.HasOneSenderPerRoom || user % workload.RoomSize == user / workload.RoomSize % 2
    );
    private readonly Client[] _clients = new Client[UsersMax];
    private readonly Queue<Client> _visitors = new();
    private readonly Lock _lock = new();
    private LatencyHistogram _latencies = new();
    private int _count;
    private int _updates;
    private int _visits;

    /// <summary>Connects the initial users, and waits until each has received all that it displays.</summary>
    /// <returns>The elapsed time.</returns>
    public TimeSpan Connect()
    {
        var since = Stopwatch.StartNew();
        while (_count < workload.Users)
        {
            if (_count >= ConcurrentJoinsMax)
                WaitUntil(_clients[_count - ConcurrentJoinsMax], client => client.HasJoined);
            AddClient();
        }

        WaitForAllDeliveries();
        return since.Elapsed;
    }

    /// <summary>Makes changes at a fixed rate, however slow the servers are, and then waits until all have been delivered.</summary>
    /// <returns>The number of changes.</returns>
    public int MakeChangesUntil(int perSecond, Task stop)
    {
        var changes = 0;
        for (var since = Stopwatch.StartNew(); !stop.IsCompleted; Thread.Sleep(1))
        {
            for (var due = since.Elapsed.TotalSeconds * perSecond; changes < due; changes++)
            {
                if (workload.RoomSize is null)
                    AddClient();
                else if (workload.Display == Display.SpreadPages && changes % 2 == 1)
                    JoinOrLeaveAsVisitor();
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
            var bytes = _clients.Take(_count).Sum(client => client.Connection.ReceivedBytes);
            return new DeliveryReport(latencies.Count, latencies.Quantile(0.5), latencies.Quantile(0.99), dropped, bytes);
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
        _clients[user] = new Client(user, plans.For(user), new RawHubConnection(id => RecordDelivery(_clients[user], id)));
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
                await client.Connection.ConnectAsync(port, PresenceHubProgram.RoomsPath + client.Plan.UrlQuery);
                if (client.Plan.Key is { } key)
                    Join(client, key, change);
                if (workload.Display == Display.Messages)
                    Invoke(client, "ListenToTopic", $"\"{client.Plan.Topic}\"");
                if (client.Plan.ViewQuery is { } query)
                    Invoke(client, "WatchPresenceView", $"\"view\",{query}", $"{RawHubConnection.ChangePrefix}{ViewOpenedId}");
            }

            _ = SendPingsAsync(client);
            await client.Connection.ReadUntilClosedAsync();
        }
        catch (Exception error) when (error is IOException or SocketException)
        {
            await Console.Error.WriteLineAsync($"Client {client.User} was dropped: {error.Message}");
        }
        catch (Exception error)
        {
            // Nothing awaits this task, so the failure would look like a change that the server lost.
            Environment.FailFast($"Client {client.User} of '{workload.Name}' failed.", error);
        }

        lock (_lock)
            client.IsDropped = true;
    }

    private void UpdateNextClient()
    {
        var client = _clients[_updateOrder[_updates++ % _updateOrder.Length]];
        var value = MetaOf(client.Plan.Key!, BeginChange(client));
        if (workload.Display == Display.Messages)
            Invoke(client, "SendToTopic", $"\"{client.Plan.Topic}\",\"cursor\",{value}");
        else
            Invoke(client, "Update", $"\"{client.Plan.Topic}\",{value}");
    }

    // The clients that send no updates take turns to join for a moment.
    private void JoinOrLeaveAsVisitor()
    {
        if (_visitors.Count == ClientPlans.VisitorsMax)
        {
            var leaving = _visitors.Dequeue();
            Invoke(leaving, "Leave", $"\"{leaving.Plan.Topic}\"");
            return;
        }

        var joining = _clients[plans.Updaters + (_visits++ % (workload.Users - plans.Updaters))];
        _visitors.Enqueue(joining);
        Join(joining, plans.VisitorKey(joining.User), change: "");
    }

    private void Join(Client client, string key, string change) =>
        Invoke(
            client,
            client.Plan.ViewQuery is null ? "Join" : "TrackPresence",
            $"\"{client.Plan.Topic}\",\"{key}\",{MetaOf(key, change)}"
        );

    // The server's members are sorted by name, so a client needs one to be listed between them.
    private string MetaOf(string key, string change) =>
        workload.Display == Display.SpreadPages ? $$"""{"name":"{{key}}","v":"{{change}}"}""" : $$"""{"v":"{{change}}"}""";

    private static void Invoke(Client client, string method, string arguments, string id = "1") =>
        client.Connection.Send($$"""{"type":1,"invocationId":"{{id}}","target":"{{method}}","arguments":[{{arguments}}]}""");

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
            receiver.HasJoined |= changeId == ViewOpenedId || sender == receiver.User;
            var index = receiver.IndexOfDisplayed(sender);
            if (changeId == ViewOpenedId || index < 0)
                return;

            // A batch may replace an update with the sender's next one. Both count as delivered now, each with its own latency.
            for (ref var received = ref receiver.Received[index]; received <= sequence; received++)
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
        foreach (var receiver in _clients.Take(_count))
            WaitUntil(receiver, HasReceivedAll);
    }

    private bool HasReceivedAll(Client receiver)
    {
        var displayed = receiver.Plan.DisplayedUsers;
        for (var index = 0; index < displayed.Length && displayed[index] < _count; index++)
        {
            if (_clients[displayed[index]] is { IsDropped: false } sender && receiver.Received[index] != sender.SentAt.Count)
                return false;
        }

        return true;
    }

    private void WaitUntil(Client receiver, Func<Client, bool> condition)
    {
        for (var since = Stopwatch.StartNew(); since.Elapsed < DeliveryTimeout; Thread.Sleep(5))
        {
            lock (_lock)
            {
                if (receiver.IsDropped || condition(receiver))
                    return;
            }
        }

        throw new TimeoutException($"Client {receiver.User} of '{workload.Name}' did not receive all changes within {DeliveryTimeout}.");
    }

    private sealed class Client(int user, ClientPlan plan, RawHubConnection connection)
    {
        public int User => user;

        public ClientPlan Plan => plan;

        public RawHubConnection Connection => connection;

        /// <summary>The timestamps of this client's changes, by sequence number.</summary>
        public List<long> SentAt { get; } = [];

        /// <summary>The number of changes received from each displayed user.</summary>
        public ushort[] Received { get; } = new ushort[plan.DisplayedUsers.Length];

        public bool HasJoined { get; set; }

        public bool IsDropped { get; set; }

        /// <returns>Negative if the sender is not among the displayed users.</returns>
        public int IndexOfDisplayed(int sender)
        {
            // A full list displays consecutive users, which needs no search.
            var (displayed, offset) = (plan.DisplayedUsers, sender - plan.DisplayedUsers[0]);
            return (uint)offset < displayed.Length && displayed[offset] == sender ? offset : Array.BinarySearch(displayed, sender);
        }
    }
}

/// <summary>The number of deliveries, their latency in milliseconds, and the number of clients that have lost their connection.</summary>
/// <param name="Bytes">All that the clients have received since they connected.</param>
internal sealed record DeliveryReport(long Deliveries, double Median, double Percentile99, int Dropped, long Bytes);
