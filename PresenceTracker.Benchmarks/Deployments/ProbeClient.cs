using System.Collections.Concurrent;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>Times its own updates until its server closes the connection. It never reconnects.</summary>
internal sealed class ProbeClient
{
    public const string KeyPrefix = "probe-";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static int _lastId = PlainClient.JoinId;

    private readonly ConcurrentDictionary<int, TaskCompletionSource> _awaited = new();
    private readonly RawHubConnection _connection;
    private readonly string _room;
    private readonly bool _isPhoenix;
    private Task _reading = Task.CompletedTask;

    public ProbeClient(string room, bool isPhoenix) => (_room, _isPhoenix, _connection) = (room, isPhoenix, new(OnReply, isPhoenix));

    public bool IsOpen => !_reading.IsCompleted;

    public async Task JoinAsync(int port, string key)
    {
        await _connection.ConnectAsync(port, PlainClient.PathOf(_isPhoenix));
        _reading = ReadAsync();
        await SendAsync(PlainClient.JoinId, PlainClient.JoinFrame(_room, key, _isPhoenix)).WaitAsync(Timeout);
    }

    /// <returns>The time until the update comes back in a diff; null if the connection closes first.</returns>
    /// <exception cref="TimeoutException">The update was lost.</exception>
    public async Task<TimeSpan?> TimeUpdateAsync()
    {
        var (id, began) = (Interlocked.Increment(ref _lastId), Stopwatch.GetTimestamp());
        var meta = $$"""{"n":"~{{id}}"}""";
        var reply = SendAsync(
            id,
            _isPhoenix
                ? $$"""["1","2","{{_room}}","presence_update",{"meta":{{meta}}}]"""
                : $$"""{"type":1,"target":"Update","arguments":["{{_room}}",{{meta}}]}"""
        );
        return await Task.WhenAny(reply, _reading).WaitAsync(Timeout) == reply ? Stopwatch.GetElapsedTime(began) : null;
    }

    private async Task ReadAsync()
    {
        await _connection.ReadUntilClosedAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _connection.SendClose();
    }

    private Task SendAsync(int id, string frame)
    {
        var reply = _awaited[id] = new();
        _connection.Send(frame);
        return reply.Task;
    }

    // The server can merge updates, so an update also stands for this client's earlier ones.
    private void OnReply(int id)
    {
        if (!_awaited.ContainsKey(id))
            return;

        foreach (var earlier in _awaited.Keys.Where(awaited => awaited <= id))
        {
            if (_awaited.TryRemove(earlier, out var reply))
                reply.SetResult();
        }
    }
}
