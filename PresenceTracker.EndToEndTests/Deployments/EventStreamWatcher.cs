using System.Net.ServerSentEvents;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Follows an event stream. Like <c>EventSource</c>, it reconnects when the stream ends, but not after an error.</summary>
internal sealed class EventStreamWatcher : IAsyncDisposable
{
    private readonly ConcurrentQueue<int> _counts = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _watching;

    public EventStreamWatcher(HttpClient http, string topic) => _watching = WatchAsync(http, WebServer.PathOf(topic, "events"));

    /// <summary>The lowest number of keys that the stream has listed.</summary>
    public int FewestKeys => _counts.Min();

    public Task ListsAsync(int keys) => Eventually.HoldsAsync($"{keys} keys in the event stream", Expect.WaitTimeout, async () =>
        {
            if (_watching.IsFaulted)
                await _watching;
            return _counts.LastOrDefault() == keys ? null : $"{_counts.LastOrDefault()} keys";
        });

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
    }

    private async Task WatchAsync(HttpClient http, string path)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        do
        {
            await using var body = await http.GetStreamAsync(path, _stopping.Token);
            await ReadAsync(body);
        } while (await pace.WaitForNextTickAsync(_stopping.Token));
    }

    private async Task ReadAsync(Stream body)
    {
        var list = new ClientPresenceList();
        await foreach (var item in SseParser.Create(body).EnumerateAsync(_stopping.Token))
        {
            var data = JsonNode.Parse(item.Data)!.AsObject();
            if (item.EventType == "presence_state")
                list.Replace(data);
            else
                list.Apply(data);
            _counts.Enqueue(list.Refs.Count);
        }
    }
}
