using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Publishes numbered messages, and records which of them each listener receives.</summary>
internal sealed class MessageLedger(HttpClient http)
{
    private const string Topic = "news";

    // A notice accounts for a gap if it comes during the gap, or at most this many messages after it.
    private const int NoticeDelayMax = 20;

    private readonly List<(List<int> Received, List<int> NoticesAt)> _listeners = [];
    private volatile int _published;

    public void Listen(PresenceHubClient client)
    {
        var (room, received, noticesAt) = (new PresenceRoom(client, Topic), new List<int>(), new List<int>());
        _listeners.Add((received, noticesAt));

        room.MessageReceived += message => Add(received, int.Parse(message.Name));
        room.MessagesMissed += _ => Add(noticesAt, _published);
        _ = room.WatchAsync();
    }

    public async Task PublishAsync(DeployedServer server)
    {
        using var body = new StringContent("0");
        using var response = await http.PostAsync($"{server.Url}/api/topics/{Topic}/messages?name={_published}", body);
        response.EnsureSuccessStatusCode();
        _published++;
    }

    public MessageCounts Count()
    {
        lock (_listeners)
        {
            return new(
                _listeners.Sum(listener => listener.Received.Count),
                _listeners.Sum(listener => _published - listener.Received.Distinct().Count()),
                _listeners.Sum(listener => CountWrong(listener.Received, listener.NoticesAt)),
                _listeners.Sum(listener => listener.NoticesAt.Count)
            );
        }
    }

    private int CountWrong(List<int> received, List<int> noticesAt)
    {
        var (wrong, expected) = (received.Count - received.Distinct().Count(), 0);
        foreach (var number in received.Distinct().Order().Append(_published))
        {
            if (!noticesAt.Exists(at => at >= expected && at <= number + NoticeDelayMax))
                wrong += number - expected;
            expected = number + 1;
        }

        return wrong;
    }

    private void Add(List<int> numbers, int number)
    {
        lock (_listeners)
            numbers.Add(number);
    }
}
