using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>Many users who stay in one room, and a watcher. All use the same client library.</summary>
internal abstract class StayingCrowd(string room) : IAsyncDisposable
{
    private static int _rooms;

    public string Room { get; } = room;

    /// <summary>Returns the key of each leave that the watcher has seen, and how many keys it lists now.</summary>
    public abstract Task<(string[] Gone, int Listed)> SeenAsync();

    public abstract ValueTask DisposeAsync();

    /// <summary>Asserts that every Host lists all users, and that the watcher saw no leave.</summary>
    /// <param name="began">The timestamp at which the first Host was stopped.</param>
    /// <param name="scenario">Describes the scenario in the test output.</param>
    public async Task AssertAllStayedAsync(
        IReadOnlyCollection<HostProcess> hosts,
        int userCount,
        long began,
        string scenario,
        ITestOutputHelper output
    )
    {
        await HostCluster.WaitForCountAsync(hosts, Room, userCount, TimeSpan.FromSeconds(30));
        var (gone, listed) = await SeenAsync();
        Figures.Print(
            output,
            $"{scenario} in {Stopwatch.GetElapsedTime(began).TotalSeconds:F0} s, {userCount} users in {Room}: the watcher saw "
                + $"{gone.Length} leaves of a key, and lists {listed}"
        );

        Assert.Empty(gone);
        Assert.Equal(userCount, listed);
    }

    /// <summary>Each crowd gets its own room, so that it does not see the users of an earlier test leave.</summary>
    protected static string NewRoom(string client) => $"room:{client}:{Interlocked.Increment(ref _rooms)}";
}

/// <summary>Uses a JavaScript client library, through <c>Clients/crowd.mjs</c>.</summary>
internal sealed class JavaScriptCrowd : StayingCrowd
{
    private readonly ConsoleProcess _program;

    private JavaScriptCrowd(string room, ConsoleProcess program)
        : base(room) => _program = program;

    /// <summary>Connects the users, and waits until the watcher lists them all.</summary>
    /// <param name="client">The name of a client library in crowd.mjs.</param>
    /// <param name="launcher">A command that runs its arguments, for example in a network namespace.</param>
    public static async Task<StayingCrowd> OpenAsync(string client, Uri url, int userCount, params string[] launcher)
    {
        var room = NewRoom(client);
        var script = Path.Combine(ThirdPartyClients.Folder, "crowd.mjs");
        string[] command = [.. launcher, "node", script, client, $"{url}", room, $"{userCount}"];
        var program = new ConsoleProcess(command[0], command[1..]);
        await program.StartedAsync(_ => program.PrintsAsync("^listed$", TimeSpan.FromSeconds(60)));
        return new JavaScriptCrowd(room, program);
    }

    public override async Task<(string[] Gone, int Listed)> SeenAsync()
    {
        await _program.WriteLineAsync("seen");
        using var seen = JsonDocument.Parse(await _program.NextLineAsync());
        return (seen.RootElement.GetProperty("gone").Deserialize<string[]>()!, seen.RootElement.GetProperty("listed").GetInt32());
    }

    public override ValueTask DisposeAsync() => _program.DisposeAsync();
}

/// <summary>Uses the .NET client.</summary>
internal sealed class DotnetCrowd : StayingCrowd
{
    private readonly ConcurrentQueue<string> _gone = new();
    private readonly List<PresenceHubClient> _clients = [];
    private readonly PresenceRoom _watcher;

    private DotnetCrowd(Uri url)
        : base(NewRoom("dotnet"))
    {
        _watcher = NewRoomClient(url);
        _watcher.Changed += changes =>
        {
            foreach (var change in changes.Where(change => change is { Kind: RoomChangeKind.Left, IsOfKey: true }))
            {
                _gone.Enqueue(change.Who.Key);
            }
        };
    }

    /// <summary>Connects the users, and waits until the watcher lists them all.</summary>
    public static async Task<StayingCrowd> OpenAsync(Uri url, int userCount)
    {
        var crowd = new DotnetCrowd(url);
        await crowd._watcher.WatchAsync();
        await Task.WhenAll(Enumerable.Range(0, userCount).Select(n => crowd.NewRoomClient(url).JoinAsync($"user {n}")));
        await Eventually.HoldsAsync($"{userCount} listed", TimeSpan.FromSeconds(60), () =>
            Task.FromResult(crowd._watcher.Count == userCount ? null : $"{crowd._watcher.Count} listed")
        );
        return crowd;
    }

    /// <summary>Starts a client that skips negotiation, so that it needs no sticky sessions.</summary>
    public static PresenceHubClient ConnectTo(Uri url)
    {
        var client = new PresenceHubClient(
            new HubConnectionBuilder()
                .WithUrl(new Uri(url, "hubs/presence"), connection =>
                {
                    connection.SkipNegotiation = true;
                    connection.Transports = HttpTransportType.WebSockets;
                })
                .Build()
        );
        client.Start();
        return client;
    }

    public override Task<(string[] Gone, int Listed)> SeenAsync() => Task.FromResult((_gone.ToArray(), _watcher.Count));

    public override async ValueTask DisposeAsync() => await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));

    private PresenceRoom NewRoomClient(Uri url)
    {
        var client = ConnectTo(url);
        _clients.Add(client);
        return new PresenceRoom(client, Room);
    }
}
