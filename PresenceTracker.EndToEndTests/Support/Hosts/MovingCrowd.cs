using System.Net.Sockets;
using System.Net.WebSockets;
using PresenceTracker.Simulator.Reporting;

namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>Hub clients that join, leave, and reload their page on another Host. Not thread-safe.</summary>
internal sealed class MovingCrowd(IReadOnlyList<Uri> hosts, string apiKey, int users, int seed) : IAsyncDisposable
{
    private const int RoomCount = 12;

    private static readonly TimeSpan MoveInterval = TimeSpan.FromMilliseconds(50);

    private readonly Random _random = new(seed);
    private readonly HubTab?[] _tabs = new HubTab?[users];

    public static IEnumerable<string> Rooms => Enumerable.Range(0, RoomCount).Select(RoomOf);

    /// <summary>The users who are connected, each as <c>topic/key</c>, in ordinal order.</summary>
    public IEnumerable<string> Online =>
        Enumerable
            .Range(0, users)
            .Where(user => _tabs[user] is { Ended.IsCompleted: false })
            .Select(user => ReceiverState.NameOf(RoomOf(user), KeyOf(user)))
            .Order(StringComparer.Ordinal);

    public IEnumerable<string> OfflineKeys =>
        Enumerable.Range(0, users).Where(user => _tabs[user] is not { Ended.IsCompleted: false }).Select(KeyOf);

    /// <summary>Connects every user who is offline.</summary>
    public async Task JoinAllAsync()
    {
        for (var user = 0; user < users; user++)
        {
            if (_tabs[user] is { Ended.IsCompleted: false })
                continue;
            if (_tabs[user] is { } ended)
                await ended.DisposeAsync();
            _tabs[user] = await OpenAsync(hosts[user % hosts.Count], user);
        }
    }

    /// <summary>Moves users for that long.</summary>
    public Task MoveAsync(TimeSpan time)
    {
        var began = Stopwatch.GetTimestamp();
        return MoveAsync(() => Stopwatch.GetElapsedTime(began) >= time);
    }

    /// <summary>Moves users until the task has completed.</summary>
    public async Task MoveDuringAsync(Task task)
    {
        await MoveAsync(() => task.IsCompleted);
        await task;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var tab in _tabs.OfType<HubTab>())
            await tab.DisposeAsync();
    }

    private static string RoomOf(int user) => $"room:{user % RoomCount}";

    private static string KeyOf(int user) => $"user-{user}";

    private async Task MoveAsync(Func<bool> isOver)
    {
        using var timer = new PeriodicTimer(MoveInterval);
        while (!isOver() && await timer.WaitForNextTickAsync())
        {
            var (user, host, stays) = (_random.Next(users), hosts[_random.Next(hosts.Count)], _random.Next(3) > 0);
            if (_tabs[user] is { } old)
                await old.DisposeAsync();
            _tabs[user] = stays ? await TryOpenAsync(host, user) : null;
        }
    }

    private Task<HubTab> OpenAsync(Uri host, int user) => HubTab.OpenAsync(host, RoomOf(user), KeyOf(user), apiKey: apiKey);

    private async Task<HubTab?> TryOpenAsync(Uri host, int user)
    {
        try
        {
            return await OpenAsync(host, user);
        }
        catch (Exception error)
            when (error
                    is HttpRequestException
                        or SocketException
                        or WebSocketException
                        or IOException
                        or HubException
                        or InvalidOperationException
                        or OperationCanceledException
            )
        {
            // That Host is down or stopping, so the user stays offline.
            return null;
        }
    }
}
