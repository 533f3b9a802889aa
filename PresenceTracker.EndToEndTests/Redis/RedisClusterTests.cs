using PresenceTracker.Tests.Host;
using PresenceTracker.Tests.SignalR.Backplane;
using StackExchange.Redis;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Nodes that have nothing but a connection to a real Redis server.</summary>
public sealed class RedisClusterTests : WebServerTest
{
    [RedisFact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task Lists_messages_logins_and_bans_work_with_the_ACL_rules_of_the_manual()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        var url = await redis.AddUserAsync("presence");
        RedisNode[] nodes = [DisposeAfterTest(new RedisNode(url)), DisposeAfterTest(new RedisNode(url))];
        var (first, second) = (nodes[0].Tracker, nodes[1].Tracker);
        await Task.WhenAll(nodes[0].TrackAsync("ann"), nodes[1].TrackAsync("bob"), first.Ready, second.Ready).WaitAsync(RedisNode.Timeout);
        await RedisNode.AllListAsync(nodes, "ann", "bob");
        Assert.Equal("0", await redis.RunAsync("DBSIZE"));

        // Each message takes several frames, and together they exceed an association's window.
        await using var messages = await second.SubscribeMessagesAsync("files");
        var received = messages.Messages().Take(10).Select(message => message.Name).ToListAsync().AsTask();
        for (var number = 0; number < 10; number++)
            await first.PublishAsync("files", $"{number}", new string('x', 350_000)).InTime();
        Assert.Equal(Enumerable.Range(0, 10).Select(number => $"{number}"), await received.WaitAsync(RedisNode.Timeout));

        using var oldLogin = first.LogIn("eve", Owner.Connection("eve"));
        await nodes[0].TrackAsync("eve");
        await RedisNode.AllListAsync(nodes, "ann", "bob", "eve");
        using var newLogin = second.LogIn("eve", Owner.Connection("eve"));
        await nodes[1].TrackAsync("eve");
        await oldLogin.Replaced.InTime();

        await first.BanAsync("eve", TimeSpan.FromHours(1));
        await RedisNode.AllListAsync(nodes, "ann", "bob");
        await RedisNode.UntilAsync(nodes, "the ban", node => node.Tracker.FindBan(RedisNode.Room, "eve") is not null);

        await second.LeaveAsync();
        await RedisNode.UntilAsync([nodes[0]], "one node", node => node.Tracker.Nodes.Count == 1);
    }

    [RedisFact]
    public async Task Hosts_report_webhooks_inspect_users_and_show_the_state_of_Redis()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        var backend = DisposeAfterTest(await WebhookBackend.StartAsync());

        // As in the container image, which has no address to advertise.
        string[] arguments = ["--redis", redis.Url, "--node-host", "0.0.0.0", .. backend.Arguments];
        var first = DisposeAfterTest(await HostNode.StartAsync(arguments));
        var second = DisposeAfterTest(await HostNode.StartAsync(arguments));
        await using var client = await SignalRClient.ConnectAsync(first);
        await client.JoinAndReadStateAsync(Room, "ann");

        await Expect.UntilAsync(() => backend.KindsAndKeys.Any(reported => reported.Key == "ann"), "a webhook about ann");
        await Expect.UntilAsync(() => second.Tracker.IsOnline("ann"), "ann on the second Host");
        Assert.Contains(first.Tracker.Self.Address, await second.Http.GetStringAsync("api/connections?key=ann"));
        await ShowsAsync("ok");
        var metrics = await second.Http.GetStringAsync("metrics");
        Assert.All(["presence_redis_connected{", "presence_redis_ignored_total{"], name => Assert.Contains(name, metrics));
        await redis.Process.KillAsync();
        await ShowsAsync("failing");

        Task ShowsAsync(string state) =>
            Eventually.HoldsAsync($"Redis is {state}", RedisNode.Timeout, async () =>
                await second.Http.GetFromJsonAsync<JsonObject>("health/ready") is var ready && $"{ready!["redis"]}" == state
                    ? null
                    : $"{ready}"
            );
    }

    [RedisFact]
    public async Task The_backplane_works_on_a_connection_of_the_application_which_stays_open()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        var connection = DisposeAfterTest(
            await ConnectionMultiplexer.ConnectAsync($"{redis.Host}:{redis.Port},channelPrefix=app,abortConnect=false")
        );
        await using (var first = await HubServer.StartAsync(seed: null, AddBackplane))
        await using (var second = await HubServer.StartAsync(seed: null, AddBackplane))
        {
            await using var client = new HubConnectionBuilder().WithUrl(new Uri(second.Http.BaseAddress!, EchoHub.Path)).Build();
            var received = new TaskCompletionSource<string>();
            client.On<string>("news", text => received.TrySetResult(text));
            await client.StartAsync();
            await Eventually.HoldsAsync("a message from the other server", RedisNode.Timeout, async () =>
            {
                await first.Context.Clients.All.SendAsync("news", "hello");
                return received.Task.IsCompleted ? null : "none";
            });
        }

        await connection.GetDatabase().PingAsync();
        await Eventually.HoldsAsync("no subscriptions", RedisNode.Timeout, async () =>
            await redis.RunAsync("PUBSUB", "CHANNELS", "apppresence*") is { Length: > 0 } channels ? channels : null
        );

        void AddBackplane(ISignalRServerBuilder signalR) =>
            signalR.AddPresenceBackplane().Services.AddPresenceTracker(options => options.Transport = new RedisTransport(connection));
    }

    [RedisFact]
    public async Task Clusters_on_one_Redis_do_not_mix_and_foreign_messages_are_only_counted()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        RedisNode[] nodes = [DisposeAfterTest(new RedisNode(redis.Url)), DisposeAfterTest(new RedisNode(redis.Url))];
        var otherName = DisposeAfterTest(new RedisNode(redis.Url, options => options.ClusterName = "staging"));
        var otherDatabase = DisposeAfterTest(new RedisNode($"{redis.Url}/1"));
        await Task.WhenAll(nodes[0].TrackAsync("ann"), otherName.TrackAsync("name"), otherDatabase.TrackAsync("database"));
        await RedisNode.AllListAsync(nodes, "ann");

        string[] foreign = ["", "hello", """{"type":1}""", "PT1" + new string('\u0004', 100)];
        foreach (var channel in new[] { "nodes", NodeAddress.HostOf(nodes[0].Tracker.Self.Address) })
        {
            foreach (var message in foreign)
                await redis.RunAsync("PUBLISH", $"presence:{{presence}}:0:{channel}", message);
        }

        await RedisNode.UntilAsync([nodes[0]], "8 ignored messages", node => node.Metrics.Read("presence.redis.ignored") == 8);
        await redis.RunAsync("FLUSHALL");
        await nodes[1].TrackAsync("bob");
        await RedisNode.AllListAsync(nodes, "ann", "bob");
        Assert.All(nodes, node => Assert.Equal(2, node.Tracker.Nodes.Count));
        Assert.All([otherName, otherDatabase], node => Assert.Single(node.Tracker.Nodes));
    }

    [RedisFact]
    public async Task A_node_with_the_wrong_token_is_rejected()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        var member = DisposeAfterTest(new RedisNode(redis.Url, options => options.Token = "the token of the cluster"));
        await member.TrackAsync("ann");
        await member.Tracker.Ready.WaitAsync(RedisNode.Timeout);

        var intruder = DisposeAfterTest(new RedisNode(redis.Url, options => options.Token = "some other long token"));

        await intruder.LogsAsync("token");
        Assert.Empty(intruder.Tracker.List(RedisNode.Room));
        Assert.Single(member.Tracker.Nodes);
        Assert.True(member.Tracker.IsReady);
    }

    [RedisFact]
    public async Task A_node_that_cannot_use_Redis_logs_the_cause_and_becomes_ready_when_it_can()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync("requirepass admin"));
        redis.Credentials = ["--no-auth-warning", "-a", "admin"];
        var url = await redis.AddUserAsync("presence");
        await redis.Process.KillAsync();
        var node = DisposeAfterTest(new RedisNode(url));

        await node.LogsAsync("Connection refused");
        await redis.LaunchAsync();
        await RedisNode.UntilAsync([node], "an authentication error", _ => node.Log.Contains("WRONGPASS") || node.Log.Contains("NOAUTH"));
        await redis.RunAsync("ACL", "SETUSER", "presence", "on", ">Hunter2", "+@all", "resetchannels");
        await node.LogsAsync("NOPERM");
        Assert.Equal("The node is not connected to Redis. The node's log has the cause.", node.Tracker.WhyNotReady);

        await redis.RunAsync("ACL", "SETUSER", "presence", "allchannels");
        await node.Tracker.Ready.WaitAsync(RedisNode.Timeout);
        Assert.DoesNotContain("Hunter2", node.Log);
    }

    [RedisFact]
    public async Task A_private_certificate_is_accepted_only_if_the_connection_string_says_so()
    {
        using TestAuthority authority = new(),
            other = new();
        var (certificate, key) = authority.Write("redis", DateTimeOffset.UtcNow.AddDays(1));
        var port = FreePorts.Take();
        DisposeAfterTest(
            await RedisServer.StartAsync($"tls-port {port}\ntls-cert-file {certificate}\ntls-key-file {key}\ntls-auth-clients no")
        );
        RedisNode[] trusting =
        [
            DisposeAfterTest(new RedisNode($"rediss://127.0.0.1:{port}?ssl_cert_reqs=none")),
            DisposeAfterTest(new RedisNode($"127.0.0.1:{port},ssl=True,ssl_ca_certs={authority.AuthorityFile}")),
        ];
        RedisNode[] rejecting =
        [
            DisposeAfterTest(new RedisNode($"rediss://127.0.0.1:{port}")),
            DisposeAfterTest(new RedisNode($"rediss://127.0.0.1:{port}?ssl_ca_certs={other.AuthorityFile}")),
            DisposeAfterTest(new RedisNode($"rediss://localhost:{port}?ssl_ca_certs={authority.AuthorityFile}")),
        ];

        await trusting[0].TrackAsync("ann");
        await RedisNode.AllListAsync(trusting, "ann");
        await Task.WhenAll(rejecting.Select(node => node.LogsAsync("certificate")));
        Assert.All(rejecting, node => Assert.False(node.IsConnected));
    }
}
