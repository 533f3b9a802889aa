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
    private long _heard;

    private GroupClients(int servers) => _servers = servers;

    public static async Task<GroupClients> ConnectAsync(IReadOnlyList<Uri> servers)
    {
        var clients = new GroupClients(servers.Count);
        for (var i = 0; i < Count; i++)
        {
            var connection = new HubConnectionBuilder().WithUrl(servers[clients.ServerOf(i)]).Build();
            var self = i;
            connection.On<int, long, string>("said", (sender, sentAt, _) => clients.Heard(self, sender, sentAt));
            await connection.StartAsync();
            await connection.InvokeAsync("Join", GroupOf(i));
            clients._clients.Add(connection);
        }

        return clients;
    }

    /// <summary>Sends messages at a fixed rate, rotating through the groups.</summary>
    /// <returns>The latencies to members on other servers, or to all members if there is only one server.</returns>
    public async Task<Times> SayAsync(int perSecond, TimeSpan duration)
    {
        _times = [];
        var since = Stopwatch.StartNew();
        var (said, all) = (0, (int)(perSecond * duration.TotalSeconds));
        while (said < all)
        {
            for (var due = Math.Min(all, (int)(since.Elapsed.TotalSeconds * perSecond)); said < due; said++)
            {
                var sender = said % Groups;
                await _clients[sender].SendAsync("Say", GroupOf(sender), sender, Stopwatch.GetTimestamp(), Text);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(1));
        }

        await QuietAsync();
        return new Times(_times);
    }

    /// <summary>One member of each group sends messages back to back.</summary>
    /// <returns>The number of messages per second that reached all members.</returns>
    public async Task<double> RushAsync(TimeSpan duration)
    {
        await QuietAsync();
        var before = Interlocked.Read(ref _heard);
        var since = Stopwatch.StartNew();
        await Task.WhenAll(
            Enumerable
                .Range(0, Groups)
                .Select(async sender =>
                {
                    while (since.Elapsed < duration)
                    {
                        await _clients[sender].InvokeAsync("Say", GroupOf(sender), sender, Stopwatch.GetTimestamp(), Text);
                    }
                })
        );
        await QuietAsync();
        return (Interlocked.Read(ref _heard) - before) / (double)(Count / Groups) / since.Elapsed.TotalSeconds;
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

    private void Heard(int client, int sender, long sentAt)
    {
        Interlocked.Increment(ref _heard);
        if (_servers == 1 || ServerOf(client) != ServerOf(sender))
            _times.Enqueue(Stopwatch.GetElapsedTime(sentAt).TotalMilliseconds);
    }

    // Waits until no more messages arrive.
    private async Task QuietAsync()
    {
        for (var before = -1L; before != Interlocked.Read(ref _heard); )
        {
            before = Interlocked.Read(ref _heard);
            await Task.Delay(TimeSpan.FromMilliseconds(100));
        }
    }
}
