using System.Net.ServerSentEvents;
using System.Net.Sockets;
using System.Threading.Channels;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// A client of <c>GET /api/topics/{topic}/events</c> that maintains the presence list and queues each diff. It supports one reader.
/// </summary>
internal sealed class EventStream : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private readonly HttpClient _http;
    private readonly Stream _stream;
    private readonly CancellationTokenSource _end = new();
    private readonly Channel<(long At, JsonObject Diff)> _diffs = Channel.CreateUnbounded<(long, JsonObject)>();
    private readonly TaskCompletionSource _initialState = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ClientPresenceList _list = new();
    private readonly Lock _lock = new();
    private readonly Task _reading;

    /// <param name="http">Disposed together with this object.</param>
    public EventStream(HttpClient http, Stream stream)
    {
        _http = http;
        _stream = stream;
        _reading = ReadAsync();
    }

    /// <summary>Completes when the stream has ended.</summary>
    public Task Ended => _reading;

    /// <summary>The current refs, by key.</summary>
    public SortedDictionary<string, string[]> Refs
    {
        get
        {
            lock (_lock)
            {
                return _list.Refs;
            }
        }
    }

    /// <summary>Opens the stream and waits for the first state.</summary>
    public static async Task<EventStream> OpenAsync(Uri host, string topic)
    {
        // An event stream never ends, so do not try to drain it on disposal.
        var http = new HttpClient(new SocketsHttpHandler { ResponseDrainTimeout = TimeSpan.Zero }) { Timeout = Timeout.InfiniteTimeSpan };
        var stream = new EventStream(http, await http.GetStreamAsync(new Uri(host, $"api/topics/{Uri.EscapeDataString(topic)}/events")));
        await stream._initialState.Task.WaitAsync(WaitTimeout);
        return stream;
    }

    /// <summary>Waits for the next diff, and returns it with its arrival timestamp.</summary>
    public async Task<(long At, JsonObject Diff)> NextAsync()
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        return await _diffs.Reader.ReadAsync(timeout.Token);
    }

    /// <summary>Reads diffs until the key joins.</summary>
    /// <returns>The arrival timestamp of that diff.</returns>
    public async Task<long> JoinedAsync(string key)
    {
        while (true)
        {
            var (at, diff) = await NextAsync();
            if (diff["joins"]!.AsObject().ContainsKey(key))
            {
                return at;
            }
        }
    }

    /// <summary>Reads diffs until all the keys have left.</summary>
    /// <returns>The arrival timestamp of the last leave.</returns>
    public async Task<long> LeftAsync(IEnumerable<string> keys)
    {
        var present = keys.ToHashSet(StringComparer.Ordinal);
        while (true)
        {
            var (at, diff) = await NextAsync();
            present.ExceptWith(diff["leaves"]!.AsObject().Select(left => left.Key));
            if (present.Count == 0)
            {
                return at;
            }
        }
    }

    /// <summary>Removes and returns all queued diffs.</summary>
    public List<JsonObject> TakeAll()
    {
        var all = new List<JsonObject>();
        while (_diffs.Reader.TryRead(out var next))
        {
            all.Add(next.Diff);
        }

        return all;
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _reading;
        await _stream.DisposeAsync();
        _http.Dispose();
        _end.Dispose();
    }

    private async Task ReadAsync()
    {
        try
        {
            await foreach (var message in SseParser.Create(_stream).EnumerateAsync(_end.Token))
            {
                var data = JsonNode.Parse(message.Data)!.AsObject();
                OnEvent(message.EventType, data);
            }
        }
        catch (Exception ended)
            when (ended is IOException or HttpRequestException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // The Host has stopped, or this stream was disposed.
        }
        catch (Exception error)
        {
            _initialState.TrySetException(error);
            _diffs.Writer.TryComplete(error);
            return;
        }

        _initialState.TrySetException(new EndOfStreamException("the stream ended before the first state"));
        _diffs.Writer.TryComplete();

        // Mark the exception as observed, in case nothing awaits the task.
        _ = _initialState.Task.Exception;
    }

    private void OnEvent(string kind, JsonObject data)
    {
        lock (_lock)
        {
            if (kind == "presence_state")
            {
                _list.Replace(data);
                _initialState.TrySetResult();
                return;
            }

            _list.Apply(data);
        }

        _diffs.Writer.TryWrite((Stopwatch.GetTimestamp(), data));
    }
}

/// <summary>Many event streams of one topic, with one reader. Disposing it closes them all.</summary>
internal sealed class EventStreams : IAsyncDisposable
{
    private readonly EventStream[] _streams;

    private EventStreams(EventStream[] streams) => _streams = streams;

    /// <summary>Opens a few at a time, because a server rejects a connection that has waited too long for admission.</summary>
    public static async Task<EventStreams> OpenAsync(Uri host, string topic, int streams)
    {
        var opened = new EventStream[streams];
        await Crowd.EachAsync(streams, async n => opened[n] = await EventStream.OpenAsync(host, topic));
        return new EventStreams(opened);
    }

    /// <summary>Reads each stream until the key joins.</summary>
    /// <returns>The arrival timestamp at the slowest stream.</returns>
    public async Task<long> JoinedAsync(string key) => (await Task.WhenAll(_streams.Select(stream => stream.JoinedAsync(key)))).Max();

    public async ValueTask DisposeAsync() => await Task.WhenAll(_streams.Select(stream => stream.DisposeAsync().AsTask()));
}

/// <summary>A client that opens an event stream and does not read it.</summary>
internal sealed class UnreadEventStream : IDisposable
{
    private readonly HttpClient _http = new(SmallBufferConnection.NewHandler()) { Timeout = Timeout.InfiniteTimeSpan };
    private Stream _stream = Stream.Null;

    public static async Task<UnreadEventStream> OpenAsync(Uri host, string topic)
    {
        var unread = new UnreadEventStream();
        unread._stream = await unread._http.GetStreamAsync(new Uri(host, $"api/topics/{Uri.EscapeDataString(topic)}/events"));
        return unread;
    }

    /// <summary>Starts reading, beginning with the buffered events.</summary>
    public EventStream Read() => new(_http, _stream);

    public void Dispose()
    {
        _stream.Dispose();
        _http.Dispose();
    }
}
