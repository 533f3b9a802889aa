using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Application processes that stop while their requests still use the tracker.</summary>
public sealed class RunningRequestTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int ClientCount = 30;

    private readonly Stack<IAsyncDisposable> _resources = [];
    private readonly Uri[] _urls = [.. Enumerable.Range(0, 2).Select(_ => new Uri($"http://127.0.0.1:{FreePorts.Take()}"))];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var resource in _resources)
            await resource.DisposeAsync();
    }

    [Fact]
    public async Task Replacing_two_nodes_in_turn_fails_no_request_and_loses_no_user_or_message()
    {
        List<(ConsoleProcess Process, string Address)> nodes = [await StartAsync(_urls[0], seed: null)];
        nodes.Add(await StartAsync(_urls[1], nodes[0].Address));
        var balancer = new Balancer(_urls);
        _resources.Push(balancer);
        var users = Enumerable.Range(0, ClientCount).Select(n => new User(balancer.Url, $"user {n}")).ToList();
        users.ForEach(_resources.Push);
        await Task.WhenAll(users.Select(user => user.Joined)).InTime();
        using var http = new HttpClient { BaseAddress = balancer.Url, DefaultRequestHeaders = { ConnectionClose = true } };
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        List<Task<string>> requests = [];

        var replaced = ReplaceAllAsync();
        while (!replaced.IsCompleted && await pace.WaitForNextTickAsync())
            requests.Add(OrderAsync(http, $"{requests.Count}"));
        await replaced;

        var saved = await Task.WhenAll(requests);
        await Expect.UntilAsync(() => users.All(user => user.HasNotice || !saved.Except(user.Orders).Any()), "every order or a notice");
        await Expect.UntilAsync(() => users.All(user => user.Room.Count == ClientCount), "every user to be listed");
        Assert.Empty(users.SelectMany(user => user.SeenOffline));
        var (lost, notified) = (users.Sum(user => saved.Except(user.Orders).Count()), users.Count(user => user.HasNotice));
        Figures.Print(output, $"{saved.Length} requests, {ClientCount} clients: {lost} messages missing, {notified} clients notified");

        async Task ReplaceAllAsync()
        {
            for (var index = 0; index < nodes.Count; index++)
            {
                nodes[index].Process.Terminate();
                await nodes[index].Process.AssertCleanExitAsync();
                nodes[index] = await StartAsync(_urls[index], nodes[1 - index].Address);
            }
        }
    }

    [Theory]
    [InlineData]
    [InlineData("--AkkaHook=off")]
    public async Task A_request_that_runs_at_SIGTERM_publishes_to_another_node(params string[] arguments)
    {
        await using var peer = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0 });
        await using var orders = await peer.Tracker.SubscribeMessagesAsync(OrdersProgram.Topic);
        var (process, _) = await StartAsync(_urls[0], peer.Tracker.Self.Address, arguments);
        using var http = new HttpClient { BaseAddress = _urls[0] };
        using var response = await BeginOrderAsync(http, "1");

        process.Terminate();

        Assert.Equal("1", await response.Content.ReadAsStringAsync());
        Assert.Equal("1", (await orders.Messages().FirstAsync().AsTask().InTime()).Name);
        await process.AssertCleanExitAsync();
    }

    [Theory]
    [InlineData("stopping", 3_600)]
    [InlineData("aborted", 3)]
    [InlineData("none", 3)]
    public async Task An_endless_request_ends_with_its_token_or_the_shutdown_timeout_and_the_node_leaves(string token, int seconds)
    {
        await using var peer = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0 });
        var (process, _) = await StartAsync(_urls[0], peer.Tracker.Self.Address, $"--shutdownTimeoutSeconds={seconds}");
        using var http = new HttpClient { BaseAddress = _urls[0] };
        using var stream = await http.GetAsync($"orders?token={token}", HttpCompletionOption.ResponseHeadersRead);

        process.Terminate();

        await process.AssertCleanExitAsync();
        await Expect.UntilAsync(() => peer.Tracker.Nodes.Count == 1, "the node to be removed instead of marked down");
    }

    [Fact]
    public async Task A_process_that_exits_without_stopping_its_host_leaves_the_cluster()
    {
        await using var peer = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0 });
        var (process, _) = await StartAsync(_urls[0], peer.Tracker.Self.Address);
        using var http = new HttpClient { BaseAddress = _urls[0] };

        await Assert.ThrowsAsync<HttpRequestException>(() => http.PostAsync("exit", content: null));

        await process.AssertCleanExitAsync();
        await Expect.UntilAsync(() => peer.Tracker.Nodes.Count == 1, "the node to be removed instead of marked down");
    }

    private static async Task<HttpResponseMessage> BeginOrderAsync(HttpClient http, string id)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"orders/{id}");
        return await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private static async Task<string> OrderAsync(HttpClient http, string id)
    {
        // Kestrel drops a connection that it has not read from when it stops. An HTTP load balancer then tries the next server.
        var begun = BeginOrderAsync(http, id);
        await ((Task)begun).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using var response = await (begun.IsFaulted ? BeginOrderAsync(http, id) : begun);
        Assert.Equal(id, await response.Content.ReadAsStringAsync());
        return id;
    }

    private async Task<(ConsoleProcess Process, string Address)> StartAsync(Uri url, string? seed, params string[] arguments)
    {
        string[] seeds = seed is null ? [] : [$"--Presence:Seeds={seed}"];
        var process = new ConsoleProcess(
            typeof(OrdersProgram).Assembly.Location,
            [OrdersProgram.Name, $"--urls={url}", $"--Presence:NodePort={FreePorts.Take()}", .. seeds, .. arguments]
        );
        _resources.Push(process);
        return (process, (await process.PrintsAsync("^node (.+)$")).Groups[1].Value);
    }

    private sealed class User : IAsyncDisposable
    {
        private readonly PresenceHubClient _client;

        public User(Uri url, string key)
        {
            _client = new PresenceHubClient($"{url}hubs/presence");
            Room = new PresenceRoom(_client, OrdersProgram.Topic);
            Room.MessageReceived += message => Orders.Enqueue(message.Name);
            Room.MessagesMissed += _ => HasNotice = true;
            Room.Changed += changes =>
            {
                foreach (var change in changes.Where(change => change is { Kind: RoomChangeKind.Left, IsOfKey: true }))
                    SeenOffline.Enqueue(change.Who.Key);
            };
            _client.Start();
            Joined = Room.JoinAsync(key);
        }

        public PresenceRoom Room { get; }

        public Task Joined { get; }

        public bool HasNotice { get; private set; }

        public ConcurrentQueue<string> Orders { get; } = new();

        public ConcurrentQueue<string> SeenOffline { get; } = new();

        public ValueTask DisposeAsync() => _client.DisposeAsync();
    }
}
