using System.Net.ServerSentEvents;
using System.Text.Json;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Follows a room's event stream, and counts the keys that lose their last meta.</summary>
internal sealed class RoomStream
{
    private readonly TaskCompletionSource _hasState = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<string, int> _metas = [];
    private readonly HashSet<string> _offline = [];

    public RoomStream(HttpClient http, string url, CancellationToken end) => ShownOffline = ReadAsync(http, url, end);

    public Task Opened => Task.WhenAny(_hasState.Task, ShownOffline).Unwrap();

    /// <summary>Completes when the token is canceled. Fails if the stream ends before that.</summary>
    public Task<int> ShownOffline { get; }

    private async Task<int> ReadAsync(HttpClient http, string url, CancellationToken end)
    {
        await using var stream = await http.GetStreamAsync(url, end);
        try
        {
            await foreach (var item in SseParser.Create(stream, (_, data) => JsonElement.Parse(data)).EnumerateAsync(end))
                Apply(item.EventType, item.Data);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            return _offline.Count;
        }

        throw new InvalidOperationException($"The event stream {url} ended early.");
    }

    private void Apply(string type, JsonElement data)
    {
        if (type == "presence_state")
        {
            var before = _metas.Keys.ToList();
            _metas.Clear();
            Count(data, sign: 1);
            _offline.UnionWith(before.Except(_metas.Keys));
            _hasState.TrySetResult();
        }
        else if (type == "presence_diff")
        {
            Count(data.GetProperty("joins"), sign: 1);
            Count(data.GetProperty("leaves"), sign: -1);
        }
    }

    private void Count(JsonElement keys, int sign)
    {
        foreach (var entry in keys.EnumerateObject())
        {
            var key = entry.Name;
            _metas[key] = _metas.GetValueOrDefault(key) + (sign * entry.Value.GetProperty("metas").GetArrayLength());
            if (_metas[key] == 0)
                _offline.Add(key);
        }
    }
}
