using System.Net.ServerSentEvents;
using System.Net.Sockets;
using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Records one topic's event stream from one Host, and reconnects whenever the stream ends.</summary>
internal sealed class HostWatch : IAsyncDisposable
{
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(50);

    private readonly HttpClient _http = new(new SocketsHttpHandler { ResponseDrainTimeout = TimeSpan.Zero })
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };
    private readonly CancellationTokenSource _end = new();
    private readonly History _history;
    private readonly Stopwatch _clock;
    private readonly HostCluster _cluster;
    private readonly int _host;
    private readonly Uri _url;
    private readonly string _topic;
    private readonly Task _watching;

    /// <param name="clock">The clock for the history's timestamps.</param>
    public HostWatch(History history, Stopwatch clock, HostCluster cluster, int host, Uri url, string topic)
    {
        _history = history;
        _clock = clock;
        _cluster = cluster;
        _host = host;
        _url = new Uri(url, $"api/topics/{Uri.EscapeDataString(topic)}/events?nodes=true");
        _topic = topic;
        _watching = WatchAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _watching;
        _http.Dispose();
        _end.Dispose();
    }

    private async Task WatchAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            var session = new WatchSession(_host, _topic);
            var (requestedAt, endReason) = (_clock.Elapsed, "the stream ended normally");
            try
            {
                await ReadAsync(session);
            }
            catch (Exception ended) when (ended is HttpRequestException or SocketException or IOException or OperationCanceledException)
            {
                // The Host was killed or stopped, or the test is over. The history check decides whether that was expected.
                endReason = $"{ended.GetType().Name}: {ended.Message}";
            }
            catch (Exception error) when (error is CheckFailedException or InvalidOperationException or JsonException)
            {
                endReason = error.Message;
                _history.AddError($"on node {_host} in {_topic}: {error.Message}");
            }

            var now = _clock.Elapsed;
            session.End(now);
            if (session.Steps.Count > 0)
            {
                _history.Add(session);
            }

            if (!_end.IsCancellationRequested)
            {
                _history.Add(
                    new Refusal(_host, IsStream: true, new Span(session.Steps.Count > 0 ? now : requestedAt, now), $"{_topic}: {endReason}")
                );
            }

            await Pace.DelayAsync(ReconnectDelay, _end.Token);
        }
    }

    private async Task ReadAsync(WatchSession session)
    {
        await using var stream = await _http.GetStreamAsync(_url, _end.Token);
        await foreach (var message in SseParser.Create(stream).EnumerateAsync(_end.Token))
        {
            var data = JsonNode.Parse(message.Data)!.AsObject();
            var now = _clock.Elapsed;
            if (message.EventType == "presence_state")
            {
                session.State(ParsePresences(data, _cluster, now), now);
            }
            else
            {
                session.Diff(
                    ParsePresences(data["joins"]!.AsObject(), _cluster, now),
                    MetasOf(data["leaves"]!.AsObject()).Select(left => (left.Key, ClientPresenceList.RefOf(left.Meta))),
                    now
                );
            }
        }
    }

    public static IEnumerable<ShownPresence> ParsePresences(JsonObject presences, HostCluster cluster, TimeSpan now) =>
        from one in MetasOf(presences)
        let holder = cluster.IndexOf(one.Meta["phx_node"]!.GetValue<string>())
        select new ShownPresence(one.Key, ClientPresenceList.RefOf(one.Meta), one.Meta["n"]!.GetValue<int>(), holder, now);

    private static IEnumerable<(string Key, JsonNode Meta)> MetasOf(JsonObject presences) =>
        presences.SelectMany(presence => presence.Value!["metas"]!.AsArray(), (presence, meta) => (presence.Key, meta!));
}
