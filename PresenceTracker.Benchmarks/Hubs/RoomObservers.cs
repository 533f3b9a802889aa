using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR.Client;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Hub clients that time the updates in their rooms, and notice who is shown offline.</summary>
/// <param name="listens">Whether to time messages too.</param>
internal sealed class RoomObservers(bool listens) : IAsyncDisposable
{
    private readonly List<HubConnection> _members = [];
    private readonly ConcurrentDictionary<string, bool> _offline = new();
    private int _updates;

    /// <summary>The latency of each delivery, in milliseconds.</summary>
    public ConcurrentQueue<double> Latencies { get; } = new();

    public int ShownOffline => _offline.Count;

    /// <summary>The error of each observer that has lost its connection. It does not reconnect.</summary>
    public ConcurrentQueue<string> Disconnects { get; } = new();

    public async Task AddAsync(HubProcess server, params IEnumerable<string> topics)
    {
        var member = new HubConnectionBuilder().WithUrl(new Uri(server.Url, PresenceHubProgram.RoomsPath)).Build();
        _members.Add(member);
        member.On<string, JsonElement>("presence_diff", (_, diff) => Record(diff.GetProperty("joins"), diff.GetProperty("leaves")));
        member.On<string, JsonElement>("presence_message", (_, message) => RecordLatency(message.GetProperty("payload")));
        member.Closed += error =>
        {
            Disconnects.Enqueue(error?.Message ?? "The connection was closed.");
            return Task.CompletedTask;
        };
        await member.StartAsync();
        foreach (var topic in topics)
        {
            await member.InvokeAsync("Join", topic, member.ConnectionId, new { });
            if (listens)
                await member.InvokeAsync("ListenToTopic", topic);
        }
    }

    /// <summary>A lost connection is reported by <see cref="Disconnects"/> instead of an exception.</summary>
    public async Task UpdateNextAsync(string topic) =>
        await _members[_updates++ % _members.Count]
            .SendAsync("Update", topic, new { at = Stopwatch.GetTimestamp() })
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public async ValueTask DisposeAsync() => await Task.WhenAll(_members.Select(member => member.DisposeAsync().AsTask()));

    private void RecordLatency(JsonElement value)
    {
        if (value.TryGetProperty("at", out var at))
            Latencies.Enqueue(Stopwatch.GetElapsedTime(at.GetInt64()).TotalMilliseconds);
    }

    private void Record(JsonElement joins, JsonElement leaves)
    {
        foreach (var joined in joins.EnumerateObject())
            RecordLatency(joined.Value.GetProperty("metas")[0]);

        foreach (var left in leaves.EnumerateObject().Where(left => !joins.TryGetProperty(left.Name, out _)))
            _offline[left.Name] = true;
    }
}
