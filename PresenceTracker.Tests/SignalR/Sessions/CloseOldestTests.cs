using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>One session per account on each client endpoint.</summary>
public sealed class CloseOldestTests : WebServerTest
{
    private const string Reason = "This session has ended because the user logged in somewhere else.";

    [Fact]
    public Task Simultaneous_connections_to_an_application_hub_leave_one_each() => ConnectPairsAsync(30);

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public Task A_thousand_pairs_of_connections_to_an_application_hub_leave_one_each() => ConnectPairsAsync(1_000);

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task An_old_connection_is_replaced_in_all_topics_although_it_joined_and_updated_later()
    {
        var app = await StartAsync(configure: options => options.ConnectionsPerKeyMax = 2);
        var (oldest, second, newest) = (await JoinAsync(app, "a"), await JoinAsync(app, "b"), await ConnectAsync(app));
        await oldest.JoinAsync("c", "ann");
        await oldest.CallAsync("Update", "a", new { status = "away" });

        await newest.JoinAsync("d", "ann");

        Assert.EndsWith(Reason, (await oldest.CloseErrorAsync())!.Message, StringComparison.Ordinal);
        Assert.Equal(["b", "d"], app.Tracker.TopicsOf("ann"));
        Assert.NotEmpty(await second.JoinAsync("b", "ann"));
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task The_topics_of_the_replaced_connection_do_not_count_toward_the_topic_limit()
    {
        var app = await StartAsync(configure: options => options.TopicsPerKeyMax = 1);
        var old = await JoinAsync(app, "a");

        var newer = await JoinAsync(app, "b");

        await old.CloseErrorAsync();
        await newer.AssertRejectedAsync("TopicsPerKeyMax", "Join", "c", "ann", null);
    }

    [Fact]
    public async Task The_NET_client_stops_when_it_is_replaced_and_takes_over_when_it_is_started_again()
    {
        var app = await StartAsync();
        await using var client = new PresenceHubClient(app.Hub.ToString());
        await client.StartAsync().InTime();
        await new PresenceRoom(client, Room).JoinAsync("ann").InTime();

        var newer = await JoinAsync(app, Room);

        await Expect.UntilAsync(() => client.Status == PresenceConnectionStatus.Stopped, "the client to stop");
        Assert.Equal(PresenceErrorCodes.Replaced, Assert.IsAssignableFrom<HubException>(client.Error).GetErrorCode());
        await client.StartAsync().InTime();
        await new PresenceRoom(client, Room).JoinAsync("ann").InTime();
        await newer.CloseErrorAsync();
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task A_stateful_connection_that_resumes_after_a_newer_login_is_closed_and_does_not_reconnect()
    {
        var app = await StartAsync();
        await using var balancer = new Balancer(app.Url);
        await using var old = new HubConnectionBuilder()
            .WithUrl(new Uri(balancer.Url, "/stateful"))
            .WithStatefulReconnect()
            .WithAutomaticReconnect()
            .Build();
        var closed = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        old.Closed += error => Task.FromResult(closed.TrySetResult(error));
        await old.StartAsync().InTime();
        await old.InvokeAsync<JsonElement>("Join", Room, "ann", new { }).InTime();
        balancer.Partition();
        await Expect.UntilAsync(() => !app.Tracker.IsOnline("ann"), "the server to notice the broken socket");
        var newerRef = await (await ConnectAsync(app)).JoinAsync(Room, "ann");

        balancer.Heal();

        Assert.EndsWith(Reason, (await closed.Task.InTime())!.Message, StringComparison.Ordinal);
        Assert.Equal(newerRef, Assert.Single(app.Tracker.List(Room)).Ref);
    }

    [Fact]
    public async Task A_replaced_socket_gets_phx_close_for_every_channel_and_a_normal_closure()
    {
        var app = await StartAsync();
        using var socket = await SocketClient.ConnectAsync(app.Url);
        await socket.JoinAsync("watched");
        await socket.JoinAsync(Room, """{"key":"ann","meta":{}}""");

        await JoinAsync(app, Room);

        List<string> closed = [];
        while (await socket.ReadAsync() is { } text)
        {
            if (JsonNode.Parse(text) is JsonArray frame && (string?)frame[3] == "phx_close")
                closed.Add($"{frame[2]} {frame[4]!["code"]}");
        }

        Assert.Equal([$"{Room} Replaced", "watched Replaced"], closed.Order());
        Assert.Equal(WebSocketCloseStatus.NormalClosure, socket.CloseStatus);
    }

    [Fact]
    public async Task A_Blazor_page_in_two_topics_is_one_session_and_takes_over_when_it_joins_again()
    {
        var app = await StartAsync();
        await using var page = new BlazorPage(app.Services, "ann");
        var removals = new System.Collections.Concurrent.ConcurrentQueue<string>();
        page.Presence.Removed += (_, reason) => removals.Enqueue(reason);
        await page.ConnectAsync();
        await page.Presence.JoinAsync("a");
        await page.Presence.JoinAsync("b");
        Assert.Single(app.Tracker.GetByKey("ann").DistinctBy(presence => presence.LoginStamp));

        var newer = await JoinAsync(app, "a");
        await newer.JoinAsync("b", "ann");

        await Expect.UntilAsync(() => removals.Count == 2, "the page to be removed from both topics");
        Assert.Equal([Reason, Reason], removals);
        await page.Presence.JoinAsync("a");
        await page.Presence.JoinAsync("b");
        await newer.CloseErrorAsync();
    }

    [Fact]
    public async Task A_Blazor_page_that_is_replaced_during_an_update_does_not_log_in_again()
    {
        var authorizer = new PausingAuthorizer();
        var app = await StartAsync(authorizer: authorizer);
        await using var page = new BlazorPage(app.Services, "ann");
        await page.ConnectAsync();
        await page.Presence.JoinAsync(Room);
        var resume = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        authorizer.Pause = resume.Task;
        var update = page.Presence.JoinAsync(Room, "ann", new { status = "away" });
        using var newer = app.Tracker.LogIn("ann", Owner.Connection("phone"));
        await app.Tracker.TrackAsync(Room, "ann", Owner.Connection("phone"));
        await Expect.UntilAsync(() => app.Tracker.Logins.Find("ann").Count == 1, "the page's login to end");

        resume.SetResult();
        await update.InTime();

        Assert.Equal([newer], app.Tracker.Logins.Find("ann"));
        Assert.Equal(["phone"], app.Tracker.GetConnectionIds(Room, "ann"));
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task A_login_on_a_starting_node_replaces_a_session_on_a_node_with_a_fast_clock()
    {
        var network = DisposeAfterTest(new ProxyNetwork());
        var (fastPort, startingPort) = (FreePorts.Take(), FreePorts.Take());
        var options = new PresenceTrackerOptions
        {
            NodePort = 0,
            Hocon = $"akka.loglevel = OFF\n{network.Serve(fastPort)}",
            TimeProvider = new SkewedClock(TimeSpan.FromMinutes(1)),
        };
        var fast = DisposeAfterTest(PresenceNode.Start(options)).Tracker;
        using var old = fast.LogIn("ann", Owner.Connection("laptop"));
        await fast.TrackAsync(Room, "ann", Owner.Connection("laptop"));
        network.Partition(startingPort, [fastPort], PartitionKind.Reset);
        var listening = new TaskCompletionSource<IServiceProvider>(TaskCreationOptions.RunContinuationsAsynchronously);

        // A node that waits for its peers would reject the login.
        var hocon = $"presence.wait-for-peers = off\npresence.seeds = [\"{fast.Self.Address}\"]\n{network.Serve(startingPort)}";
        var starting = StartAsync(hocon: hocon, onListening: listening.SetResult);
        await using var page = new BlazorPage(await listening.Task.InTime(), "ann");
        await page.ConnectAsync();

        var join = page.Presence.JoinAsync(Room);
        Assert.False(starting.IsCompleted);
        network.Heal();

        await Task.WhenAll(starting, join, old.Replaced).InTime();
        Assert.Equal((await starting).Tracker.Self, Assert.Single(fast.List(Room)).Node);
    }

    [Fact]
    public async Task A_connection_keeps_no_logins_of_former_keys_and_none_after_it_closes()
    {
        var app = await StartAsync();
        var client = await JoinAsync(app, Room);
        await client.CallAsync("Leave", Room);

        await client.JoinAsync(Room, "bob");

        Assert.Empty(app.Tracker.Logins.Find("ann"));
        await client.DisposeAsync();
        await Expect.UntilAsync(() => app.Tracker.Logins.Find("bob").Count == 0, "the login to be disposed");
    }

    [Fact]
    public async Task The_policy_without_a_limit_is_rejected()
    {
        var services = new ServiceCollection();
        services.AddSignalR().AddPresence(options => options.ConnectionsPerKeyPolicy = ConnectionsPerKeyPolicy.CloseOldest);
        using var provider = services.BuildServiceProvider();

        var error = await Assert.ThrowsAsync<OptionsValidationException>(() =>
            provider.GetRequiredService<IAsyncStartupValidator>().ValidateAsync()
        );

        Assert.Equal("ConnectionsPerKeyMax must be at least 1 when ConnectionsPerKeyPolicy is CloseOldest, but is not set", error.Message);
    }

    private async Task ConnectPairsAsync(int count)
    {
        var first = await StartAsync();
        HubApp[] apps = [first, await StartAsync(first)];
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 10 }, async (number, cancellationToken) =>
        {
            var user = $"user{number}";
            await using var friend = await apps[number % 2].Tracker.SubscribeKeysAsync([user, $"after {user}"], cancellationToken);
            var pair = apps.Select(app =>
                    new HubConnectionBuilder().WithUrl(new Uri(app.Url, $"{UsersHub.Path}?user={user}")).WithAutomaticReconnect().Build()
                )
                .ToList();
            var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            pair.ForEach(connection => connection.Closed += _ => Task.FromResult(closed.TrySetResult()));

            await Task.WhenAll(pair.Select(connection => connection.StartAsync(cancellationToken))).InTime();

            await closed.Task.InTime();
            await Expect.UntilAsync(() => apps.All(app => app.Tracker.GetByKey(user).Count == 1), "one session to be listed");
            var winner = Assert.Single(pair, connection => connection.State == HubConnectionState.Connected);
            await winner.InvokeAsync("Echo", "still open", cancellationToken).InTime();

            // The friend sees the user come online, and nothing else until another key does.
            await first.Tracker.TrackAsync(Room, $"after {user}", Owner.Connection(user), cancellationToken: cancellationToken);
            var ((online, _), (next, _)) = (await friend.NextAsync(), await friend.NextAsync());
            Assert.Equal([user, $"after {user}"], online.Concat(next));
            await Task.WhenAll(pair.Select(connection => connection.DisposeAsync().AsTask()));
        });
    }

    private async Task<HubApp> StartAsync(
        HubApp? first = null,
        Action<PresenceHubOptions>? configure = null,
        IPresenceAuthorizer? authorizer = null,
        string hocon = "",
        Action<IServiceProvider>? onListening = null
    ) =>
        DisposeAfterTest(
            await HubApp.StartAsync(
                $"presence.leave-grace = 0 s\n{hocon}",
                first,
                add: services =>
                {
                    UsersHub.AddTo(services);
                    services.AddServerSideBlazor().AddPresence();
                },
                map: app =>
                {
                    app.Lifetime.ApplicationStarted.Register(() => onListening?.Invoke(app.Services));
                    UsersHub.Map(app);
                    app.MapPresenceHub("/stateful", options => options.AllowStatefulReconnects = true);
                },
                configure: options =>
                {
                    (options.ConnectionsPerKeyMax, options.ConnectionsPerKeyPolicy) = (1, ConnectionsPerKeyPolicy.CloseOldest);
                    configure?.Invoke(options);
                },
                authorizer: authorizer
            )
        );

    private async Task<SignalRClient> ConnectAsync(HubApp app) => DisposeAfterTest(await SignalRClient.ConnectAsync(app));

    private async Task<SignalRClient> JoinAsync(HubApp app, string topic)
    {
        var client = await ConnectAsync(app);
        await client.JoinAsync(topic, "ann");
        return client;
    }

    private sealed class PausingAuthorizer : OpenAuthorizer, IPresenceAuthorizer
    {
        public Task Pause { get; set; } = Task.CompletedTask;

        public async ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken)
        {
            await Pause.WaitAsync(cancellationToken);
            return false;
        }
    }
}
