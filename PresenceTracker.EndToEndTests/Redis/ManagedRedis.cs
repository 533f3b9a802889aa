namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>What the clients of a managed Redis see during a failover.</summary>
public enum FailoverKind
{
    /// <summary>The primary becomes a replica and keeps its connections. The name moves at once.</summary>
    ConnectionsStay,

    /// <summary>The same, but the name moves only at the end.</summary>
    NameMovesLate,

    /// <summary>The name moves at once, but the previous primary keeps its role and its connections until the end.</summary>
    DemotionIsLate,

    /// <summary>Connections are closed. One node resolves the new address at once, and the others have cached the previous one.</summary>
    NameIsCached,

    /// <summary>Connections are closed, and so are new ones until the end.</summary>
    ConnectionsClose,

    /// <summary>The primary's machine is lost, so its connections look open. A replica takes over at the end.</summary>
    ConnectionsGoSilent,
}

/// <summary>A primary and a replica on loopback, which nodes reach through one name and which can swap their roles.</summary>
internal sealed class ManagedRedis : IAsyncDisposable
{
    private readonly List<RedisServer> _servers = [];
    private readonly List<RedisName> _names = [];
    private readonly SemaphoreSlim _oneFailover = new(1);

    private ManagedRedis() { }

    public RedisServer Primary => _servers[0];

    public RedisServer Replica => _servers[1];

    public static Task<ManagedRedis> StartAsync() => new ManagedRedis().StartedAsync(redis => redis.LaunchAsync());

    /// <summary>Adds one node's view of the name.</summary>
    /// <param name="host">The IP address at which that node reaches this machine.</param>
    public RedisName AddName(string host = "127.0.0.1")
    {
        _names.Add(new RedisName(Primary, host));
        return _names[^1];
    }

    /// <summary>Changes a setting that Redis does not replicate, such as a user.</summary>
    public Task OnBothAsync(Func<RedisServer, Task> change) => Task.WhenAll(_servers.ToList().Select(change));

    /// <summary>Completes when every name leads to the new primary, and the previous one is its replica.</summary>
    /// <param name="promoted">Called as soon as <see cref="Primary"/> is the new primary.</param>
    public async Task FailOverAsync(FailoverKind kind, TimeSpan duration, Action? promoted = null)
    {
        await _oneFailover.WaitAsync();
        try
        {
            await PlayAsync(kind, duration, promoted);
            MoveNames();
        }
        finally
        {
            _oneFailover.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var resource in _names.Concat<IAsyncDisposable>(_servers))
            await resource.DisposeAsync();
        _oneFailover.Dispose();
    }

    private async Task PlayAsync(FailoverKind kind, TimeSpan duration, Action? promoted)
    {
        if (kind is FailoverKind.ConnectionsClose or FailoverKind.ConnectionsGoSilent)
        {
            _names.ForEach(kind == FailoverKind.ConnectionsClose ? name => name.Close() : name => name.Silence());
            await Task.Delay(duration);
        }

        await Replica.RunAsync("REPLICAOF", "NO", "ONE");
        (_servers[0], _servers[1]) = (Replica, Primary);
        promoted?.Invoke();
        if (kind == FailoverKind.DemotionIsLate)
        {
            MoveNames();
            await Task.Delay(duration);
        }

        await FollowPrimaryAsync();

        // A lost machine returns without its clients.
        if (kind == FailoverKind.ConnectionsGoSilent)
            await Replica.RunAsync("CLIENT", "KILL", "TYPE", "pubsub");
        if (kind == FailoverKind.NameIsCached)
        {
            foreach (var name in _names)
            {
                name.Close();
                name.MoveTo(name == _names[0] ? Primary : Replica);
            }
        }

        if (kind is FailoverKind.NameMovesLate or FailoverKind.NameIsCached)
            await Task.Delay(duration);
    }

    private void MoveNames() => _names.ForEach(name => name.MoveTo(Primary));

    private Task<string> FollowPrimaryAsync() => Replica.RunAsync("REPLICAOF", Primary.Host, $"{Primary.Port}");

    private async Task LaunchAsync()
    {
        while (_servers.Count < 2)
            _servers.Add(await RedisServer.StartAsync("repl-diskless-sync-delay 0"));
        await FollowPrimaryAsync();
        await Replica.Process.PrintsAsync("Finished with success");
    }
}
