namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>A <c>redis-server</c> or a Sentinel without persistence. Disposing it kills the process.</summary>
internal sealed class RedisServer : IAsyncDisposable
{
    private readonly TestFolder _folder = new();
    private readonly string[] _arguments;

    private RedisServer(string host, string settings, string[] arguments)
    {
        Host = host;
        var file = _folder.Write("redis.conf", $"port {Port}\nbind {host}\nprotected-mode no\ndir {_folder.FullName}\n{settings}\n");
        _arguments = [file, .. arguments];
    }

    public string Host { get; }

    public int Port { get; } = FreePorts.Take();

    public string Url => $"redis://{Host}:{Port}";

    /// <summary>The arguments with which <see cref="RunAsync"/> authenticates.</summary>
    public string[] Credentials { get; set; } = [];

    public ConsoleProcess Process { get; private set; } = null!;

    /// <param name="settings">Lines for <c>redis.conf</c>.</param>
    public static Task<RedisServer> StartAsync(string settings = "") =>
        new RedisServer("127.0.0.1", $"save \"\"\n{settings}", []).StartedAsync(server => server.LaunchAsync());

    /// <summary>Starts a Sentinel that watches the primary under the name <c>main</c>.</summary>
    public static Task<RedisServer> StartSentinelAsync(RedisServer primary) =>
        new RedisServer(
            primary.Host,
            $"sentinel monitor main {primary.Host} {primary.Port} 1\nsentinel down-after-milliseconds main 2000",
            ["--sentinel"]
        ).StartedAsync(server => server.LaunchAsync());

    /// <summary>Starts a Redis Cluster of three primaries.</summary>
    /// <param name="own">Registers a server for disposal.</param>
    public static async Task<List<RedisServer>> StartClusterAsync(Func<RedisServer, RedisServer> own)
    {
        List<RedisServer> servers = [];
        while (servers.Count < 3)
            servers.Add(own(await StartAsync($"cluster-enabled yes\ncluster-port {FreePorts.Take()}")));
        var addresses = servers.Select(server => $"{server.Host}:{server.Port}");
        await ConsoleProcess.ExecuteAsync("redis-cli", ["--cluster", "create", .. addresses, "--cluster-yes"]);
        return servers;
    }

    /// <summary>Starts the process. After it was killed, starts it again on the same port.</summary>
    public async Task LaunchAsync()
    {
        await (Process?.DisposeAsync() ?? ValueTask.CompletedTask);
        Process = new ConsoleProcess("redis-server", _arguments);
        await Process.PrintsAsync("Ready to accept connections|Sentinel ID is");
    }

    /// <summary>Freezes or kills the server for 12 seconds, and then waits until the nodes would mark silent peers down again.</summary>
    /// <param name="user">The user to create again after a restart.</param>
    public async Task FailAndRecoverAsync(bool freezes, string user)
    {
        var outage = TimeSpan.FromSeconds(12);
        if (freezes)
        {
            Process.Pause();
            await Task.Delay(outage);
            Process.Resume();
        }
        else
        {
            await Process.KillAsync();
            await Task.Delay(outage);
            await LaunchAsync();
            await AddUserAsync(user);
        }

        await Task.Delay(TimeSpan.FromSeconds(15));
    }

    /// <summary>Runs a command with <c>redis-cli</c>, and returns the reply.</summary>
    public async Task<string> RunAsync(params string[] command) =>
        (await ConsoleProcess.ExecuteAsync("redis-cli", ["-e", "-h", Host, "-p", $"{Port}", .. Credentials, .. command])).Trim();

    /// <summary>Creates a user with the ACL rules of the manual.</summary>
    /// <returns>The user's connection string.</returns>
    public async Task<string> AddUserAsync(string name)
    {
        const string Command = "ACL SETUSER presence on >PASSWORD ";
        var rules = Repository.Read("docs", "operations", "redis.md").Split('\n').Single(line => line.StartsWith(Command))[
            Command.Length..
        ];
        await RunAsync(["ACL", "SETUSER", name, "on", ">Hunter2", .. rules.Split(' ')]);
        return $"redis://{name}:Hunter2@{Host}:{Port}";
    }

    /// <summary>Closes the user's connections, and makes new ones useless.</summary>
    public async Task LockOutAsync(string user)
    {
        await RunAsync("ACL", "SETUSER", user, "-publish", "-subscribe");
        await RunAsync("CLIENT", "KILL", "USER", user);
    }

    public Task AdmitAsync(string user) => RunAsync("ACL", "SETUSER", user, "+publish", "+subscribe");

    public async ValueTask DisposeAsync()
    {
        await (Process?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Dispose();
    }
}

/// <summary>A test that needs <c>redis-server</c>.</summary>
internal sealed class RedisFactAttribute() : ProgramFactAttribute("redis-server", "redis-server");
