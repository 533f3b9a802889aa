namespace PresenceTracker.EndToEndTests.Support.Lobbies;

/// <summary>A process of <see cref="LobbyProgram"/>, with one client.</summary>
internal sealed class LobbyServer : IAsyncDisposable
{
    private readonly string _url = $"http://127.0.0.1:{FreePorts.Take()}";
    private readonly int _nodePort = FreePorts.Take();

    private LobbyServer(CompiledProgram program, IEnumerable<LobbyServer> seeds, string[] arguments)
    {
        var seeding = seeds.Select((seed, index) => $"--Presence:Seeds:{index}=127.0.0.1:{seed._nodePort}");
        string[] settings = [$"--urls={_url}", $"--Presence:NodePort={_nodePort}", "--Presence:ClusterName=lobbies", .. seeding];
        Process = program.Start([.. settings, .. arguments]);
        Client = NewClient();
    }

    public ConsoleProcess Process { get; }

    public HubConnection Client { get; }

    /// <summary>Starts a server, and waits until it and the running ones know each other.</summary>
    public static async Task<LobbyServer> StartAsync(CompiledProgram program, IReadOnlyList<LobbyServer> running, params string[] arguments)
    {
        var server = new LobbyServer(program, running, arguments);
        try
        {
            await server.Process.PrintsAsync("^ready$");
            await server.Client.StartAsync();
            foreach (var each in running.Append(server))
                await UntilAsync(async () => await each.CallAsync<int>("CountServers") == running.Count + 1, "one cluster");
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public static async Task UntilAsync(Func<Task<bool>> condition, string what)
    {
        using var polling = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        var waited = Stopwatch.StartNew();
        while (!await condition())
        {
            Assert.True(waited.Elapsed < Expect.WaitTimeout, $"waited {Expect.WaitTimeout} for: {what}");
            await polling.WaitForNextTickAsync();
        }
    }

    public HubConnection NewClient() => new HubConnectionBuilder().WithUrl($"{_url}/lobby").Build();

    public Task CallAsync(string method, params object[] arguments) => Client.InvokeCoreAsync(method, arguments);

    public Task<T> CallAsync<T>(string method, params object[] arguments) => Client.InvokeCoreAsync<T>(method, arguments);

    public async ValueTask DisposeAsync()
    {
        await Process.DisposeAsync();
        await Client.DisposeAsync();
    }
}
