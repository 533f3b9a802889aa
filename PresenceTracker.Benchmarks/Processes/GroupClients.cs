using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR.Client;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Clients of <see cref="HubProgram.GroupHub"/>, in groups that have members on each server.</summary>
internal sealed class GroupClients : IAsyncDisposable
{
    public const int Count = 200;
    public const int Groups = 20;

    private static readonly string Text = new('x', 100);

    private readonly List<HubConnection> _clients = [];
    private readonly int _servers;
    private ConcurrentQueue<double> _times = [];
    private long _received;

    private GroupClients(int servers) => _servers = servers;

    public static async Task<GroupClients> ConnectAsync(IReadOnlyList<Uri> servers)
    {
        var clients = new GroupClients(servers.Count);
        for (var i = 0; i < Count; i++)
        {
            var connection = new HubConnectionBuilder().WithUrl(servers[clients.ServerOf(i)]).Build();
            var self = i;
            connection.On<int, long, string>("said", (sender, sentAt, _) => clients.OnMessage(self, sender, sentAt));
            await connection.StartAsync();
            await connection.InvokeAsync("Join", GroupOf(i));
            clients._clients.Add(connection);
        }

        return clients;
    }

    /// <summary>Sends messages at a fixed rate, rotating through the groups.</summary>
    /// <returns>The latencies to members on other servers, or to all members if there is only one server.</returns>
    public async Task<Times> SendAtRateAsync(int perSecond, TimeSpan duration)
    {
        _times = [];
        var clock = Stopwatch.StartNew();
        var (sent, total) = (0, (int)(perSecond * duration.TotalSeconds));
        while (sent < total)
        {
            for (var due = Math.Min(total, (int)(clock.Elapsed.TotalSeconds * perSecond)); sent < due; sent++)
            {
                var sender = sent % Groups;
                await _clients[sender].SendAsync("Say", GroupOf(sender), sender, Stopwatch.GetTimestamp(), Text);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(1));
        }

        await DrainAsync();
        return new Times(_times);
    }

    /// <summary>One member of each group sends messages back to back.</summary>
    /// <returns>The number of messages per second that reached all members.</returns>
    public async Task<double> SaturateAsync(TimeSpan duration)
    {
        await DrainAsync();
        var before = Interlocked.Read(ref _received);
        var clock = Stopwatch.StartNew();
        await Task.WhenAll(
            Enumerable
                .Range(0, Groups)
                .Select(async sender =>
                {
                    while (clock.Elapsed < duration)
                    {
                        await _clients[sender].InvokeAsync("Say", GroupOf(sender), sender, Stopwatch.GetTimestamp(), Text);
                    }
                })
        );
        await DrainAsync();
        return (Interlocked.Read(ref _received) - before) / (double)(Count / Groups) / clock.Elapsed.TotalSeconds;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
        {
            await client.DisposeAsync();
        }
    }

    private static string GroupOf(int client) => $"group {client % Groups}";

    private int ServerOf(int client) => client / Groups % _servers;

    private void OnMessage(int client, int sender, long sentAt)
    {
        Interlocked.Increment(ref _received);
        if (_servers == 1 || ServerOf(client) != ServerOf(sender))
            _times.Enqueue(Stopwatch.GetElapsedTime(sentAt).TotalMilliseconds);
    }

    // Waits until no more messages arrive.
    private async Task DrainAsync()
    {
        for (var before = -1L; before != Interlocked.Read(ref _received); )
        {
            before = Interlocked.Read(ref _received);
            await Task.Delay(TimeSpan.FromMilliseconds(100));
        }
    }
}
