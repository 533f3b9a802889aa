using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary><c>AddPresence&lt;THub&gt;()</c> and <c>TrackAsync</c>: presence for a hub whose clients know nothing about it.</summary>
public sealed class UserTrackingTests : WebServerTest
{
    private const string Topic = "online";
    private const string NoGrace = "presence.leave-grace = 0 s";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Clients_on_two_servers_receive_each_event_once(bool hasBackplane)
    {
        var first = await StartAsync(NoGrace, add: Add);
        var second = await StartAsync(NoGrace, first, add: Add);
        var ann = await ConnectAsync(first, "ann", "list ann");
        await Expect.UntilAsync(() => second.Tracker.IsOnline("ann"), "ann to replicate");
        var visitor = await ConnectAsync(second, user: null, "list ann");

        var phone = await ConnectAsync(second, "bob", "list ann,bob");
        await AllReceiveAsync("online bob");
        var laptop = await ConnectAsync(first, "bob", "list ann,bob");
        var ids = new[] { phone, laptop }.Select(client => client.Connection.ConnectionId!).ToHashSet();
        await Expect.UntilAsync(
            () => new[] { first, second }.All(app => ids.SetEquals(app.Tracker.GetConnectionIds(Topic, "bob"))),
            "both connection ids"
        );

        await phone.DisposeAsync();
        await laptop.DisposeAsync();
        await AllReceiveAsync("offline bob");
        await ConnectAsync(second, "carl", "list ann,carl");
        await AllReceiveAsync("online carl");

        void Add(IServiceCollection services)
        {
            if (hasBackplane)
                services.AddSignalR().AddPresenceBackplane();
        }

        Task AllReceiveAsync(string expected) => Task.WhenAll(ann.ReceivesAsync(expected), visitor.ReceivesAsync(expected));
    }

    [Fact]
    public async Task A_reconnect_within_the_leave_grace_causes_no_event_and_bans_end_it_at_once()
    {
        var app = await StartAsync("presence.leave-grace = 1 h");
        var ann = await ConnectAsync(app, "ann", "list ann");
        await (await ConnectAsync(app, "bob", "list ann,bob")).DisposeAsync();
        var bob = await ConnectAsync(app, "bob", "list ann,bob");
        var carl = await ConnectAsync(app, "carl", "list ann,bob,carl");
        await ann.ReceivesAsync("online bob", "online carl");
        await bob.ReceivesAsync("online carl");

        await app.Tracker.BanAsync("bob", TimeSpan.FromHours(1), "spam");
        await ann.ReceivesAsync("offline bob");
        await carl.ReceivesAsync("offline bob");
        var banned = await ConnectAsync(app, "bob");
        Assert.Matches("^closed .*spam", await banned.NextAsync());

        // A ban from the topic closes the connection, and the next one can use the rest of the hub.
        await app.Tracker.BanAsync("carl", TimeSpan.FromHours(1), "hidden", Topic);
        await ann.ReceivesAsync("offline carl");
        var last = await carl.NextAsync();
        Assert.Matches("^closed .*hidden", last == "offline carl" ? await carl.NextAsync() : last);
        var hidden = await ConnectAsync(app, "carl");
        await hidden.Connection.InvokeAsync("Echo", "before").InTime();
        await ConnectAsync(app, "dora", "list ann,dora");
        await ann.ReceivesAsync("online dora");
        await hidden.Connection.InvokeAsync("Echo", "after").InTime();
        await hidden.ReceivesAsync("echo before", "echo after");

        var rejected = await ConnectAsync(app, UsersHub.Unwelcome);
        Assert.Matches("^closed .*Go away", await rejected.NextAsync());
    }

    [Fact]
    public async Task Tracking_sends_the_client_nothing_and_works_with_Newtonsoft()
    {
        var app = await StartAsync(NoGrace, add: services => services.AddSignalR().AddNewtonsoftJsonProtocol());
        var ann = await ConnectAsync(app, "ann", "list ann");

        await ann.Connection.InvokeAsync("Enter", Room, "here").InTime();
        await app.Tracker.TrackAsync(Room, "bob", Owner.Lease(TimeSpan.FromHours(1)));
        await ann.Connection.InvokeAsync("Enter", Room, "busy").InTime();
        Assert.Equal("""{"status":"busy"}""", Assert.Single(app.Tracker.GetByKey(Room, "ann")).Meta.ToString());
        Assert.Empty(app.Tracker.GetConnectionIds(Room, "bob"));
        await ann.Connection.InvokeAsync("Exit", Room).InTime();
        Assert.Equal(["bob"], app.Tracker.List(Room).Keys);

        // A user who appears offline for a while keeps receiving the events.
        await ann.Connection.InvokeAsync("Exit", Topic).InTime();
        await ann.ReceivesAsync("offline ann");
        await ann.Connection.InvokeAsync("Enter", Topic, "busy").InTime();
        await ann.ReceivesAsync("online ann");
        await ConnectAsync(app, "carl", "list ann,carl");
        await ann.ReceivesAsync("online carl");
    }

    [Fact]
    public async Task A_client_that_stops_reading_delays_no_other_and_catches_up()
    {
        const int Visits = 100;
        var filler = new string('x', 250_000);
        var app = await StartAsync("presence.subscriber-queue = 4", configure: options =>
        {
            options.OnUserList = null;
            options.OnUserOnline = (client, user) => Send(client, "online", user);
            options.OnUserOffline = (client, user) => Send(client, "offline", user);
        });
        using var slow = await RawHubSocket.ConnectAsync(new Uri(app.Url, $"{UsersHub.Path}?user=slow"));
        await slow.InvokeAsync("Confirm", "connected");
        Assert.Equal("connected", (await slow.ReadAsync()).Topic);
        var fast = await ConnectAsync(app, user: null);
        await fast.Connection.InvokeAsync("Echo", "connected").InTime();
        await fast.ReceivesAsync("echo connected");

        var owner = Owner.Lease(TimeSpan.FromHours(1));
        for (var visit = 0; visit < Visits; visit++)
        {
            await app.Tracker.TrackAsync(Topic, "bob", owner);
            await fast.ReceivesAsync("online bob");
            await app.Tracker.UntrackAsync(Topic, "bob", owner);
            await fast.ReceivesAsync("offline bob");
        }

        await app.Tracker.TrackAsync(Topic, "last", owner);
        List<string> received = [];
        for (var next = await slow.ReadAsync(); next.Topic != "last"; next = await slow.ReadAsync())
            received.Add(next.Name);
        Assert.InRange(received.Count, 2, (2 * Visits) - 2);
        Assert.Equal(Enumerable.Repeat<string[]>(["online", "offline"], (received.Count + 1) / 2).SelectMany(pair => pair), received);

        Task Send(HubRecipient client, string name, string user) =>
            client.UserId == "slow" ? client.SendAsync(name, user, filler) : client.SendAsync(name, user);
    }

    [Fact]
    public async Task A_callback_that_is_more_than_a_thousand_batches_behind_is_called_for_every_change()
    {
        const int Visits = 600;
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var app = await StartAsync(
            NoGrace,
            add: services =>
                services
                    .AddSingleton<TimeProvider>(new FakeTimeProvider())
                    .Configure<PresenceHubOptions>(hub => hub.DiffWindowMax = TimeSpan.Zero),
            configure: options =>
            {
                options.OnUserList = null;
                options.OnUserOnline = (client, user) => SendAsync(client, "online", user);
                options.OnUserOffline = (client, user) => SendAsync(client, "offline", user);
            }
        );
        var slow = await ConnectAsync(app, "slow");
        var fast = await ConnectAsync(app, user: null);
        foreach (var client in new[] { slow, fast })
        {
            await client.Connection.InvokeAsync("Echo", "connected").InTime();
            await client.ReceivesAsync("echo connected");
        }

        var owner = Owner.Lease(TimeSpan.FromHours(1));
        for (var visit = 0; visit < Visits; visit++)
        {
            await app.Tracker.TrackAsync(Topic, "bob", owner);
            await fast.ReceivesAsync("online bob");
            await app.Tracker.UntrackAsync(Topic, "bob", owner);
            await fast.ReceivesAsync("offline bob");
        }

        resumed.SetResult();
        await slow.ReceivesAsync([.. Enumerable.Repeat<string[]>(["online bob", "offline bob"], Visits).SelectMany(pair => pair)]);

        async Task SendAsync(HubRecipient client, string name, string user)
        {
            if (user != "bob")
                return;
            if (client.UserId == "slow")
                await resumed.Task;
            await client.SendAsync(name, user);
        }
    }

    [Fact]
    public async Task A_failing_callback_and_a_rejected_user_are_logged_and_keep_their_connection()
    {
        var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Hubs.UserTracking.UserTrackingFilter");
        var app = await StartAsync(
            NoGrace,
            configure: options => options.OnUserList = (_, _) => throw new InvalidOperationException("broken"),
            add: services => services.AddSingleton<ILoggerProvider>(log).AddSingleton<IPresenceAuthorizer, OnlyAnnAuthorizer>()
        );

        var ann = await ConnectAsync(app, "ann");
        Assert.Equal(LogLevel.Error, (await log.NextAsync()).Level);
        var bob = await ConnectAsync(app, "bob");
        Assert.Equal(
            (LogLevel.Warning, "A connection of hub UsersHub is not listed in topic online: bob is not ann"),
            await log.NextAsync()
        );

        await app.Tracker.TrackAsync(Topic, "carl", Owner.Lease(TimeSpan.FromHours(1)));
        await ann.ReceivesAsync("online carl");
        await bob.Connection.InvokeAsync("Echo", "open").InTime();
        await bob.ReceivesAsync("echo open");
    }

    [Fact]
    public async Task An_authorizer_that_throws_is_asked_again_and_a_withdrawn_right_keeps_the_connection()
    {
        var authorizer = new ScriptedAuthorizer();
        var app = await StartAsync(NoGrace, add: services =>
        {
            services.AddSingleton<IPresenceAuthorizer>(authorizer);
            // The server closes a connection if revoking its access takes too long. The fake clock prevents that timeout.
            services.AddSingleton<TimeProvider>(new FakeTimeProvider());
        });
        var ann = await ConnectAsync(app, "ann", "list ann");
        var visitor = await ConnectAsync(app, user: null, "list ann");

        authorizer.IsWithdrawn = true;
        await app.Tracker.ReauthorizeAsync("ann");
        await visitor.ReceivesAsync("offline ann");

        await ann.Connection.InvokeAsync("Echo", "open").InTime();
        var next = await ann.NextAsync();
        Assert.Equal("echo open", next == "offline ann" ? await ann.NextAsync() : next);
    }

    [Fact]
    public async Task A_topic_selector_that_throws_is_called_again()
    {
        var calls = 0;
        var app = await StartAsync(NoGrace, configure: options =>
            options.TopicSelector = _ => ++calls == 1 ? throw new InvalidOperationException("No tenant yet.") : "acme:online"
        );

        await ConnectAsync(app, "ann", "list ann");

        Assert.Equal(["acme:online"], app.Tracker.TopicsOf("ann"));
    }

    [Fact]
    public async Task A_reserved_topic_is_rejected_and_the_options_of_the_hub_are_kept()
    {
        var services = new ServiceCollection().AddLogging();
        services
            .AddSignalR()
            .AddHubOptions<UsersHub>(hub => hub.MaximumReceiveMessageSize = 7)
            .AddPresence<UsersHub>(options => options.Topic = Tracker.BansTopic);
        using var provider = services.BuildServiceProvider();

        Assert.Equal(7, provider.GetRequiredService<IOptions<HubOptions<UsersHub>>>().Value.MaximumReceiveMessageSize);
        var invalid = await Assert.ThrowsAsync<OptionsValidationException>(() =>
            provider.GetRequiredService<IAsyncStartupValidator>().ValidateAsync()
        );
        Assert.Contains("AddPresence<UsersHub> is empty or reserved", invalid.Message, StringComparison.Ordinal);
    }

    private async Task<HubApp> StartAsync(
        string hocon,
        HubApp? first = null,
        Action<IServiceCollection>? add = null,
        Action<UserTrackingOptions>? configure = null
    ) => DisposeAfterTest(await HubApp.StartAsync(hocon, first, map: UsersHub.Map, add: services =>
            {
                UsersHub.AddTo(services, configure);
                add?.Invoke(services);
            }));

    private async Task<UsersClient> ConnectAsync(HubApp app, string? user, params string[] expected)
    {
        var client = DisposeAfterTest(await UsersClient.ConnectAsync(app, user));
        await client.ReceivesAsync(expected);
        return client;
    }

    /// <summary>Throws for the first join.</summary>
    private sealed class ScriptedAuthorizer : OpenAuthorizer
    {
        private int _joins;

        public bool IsWithdrawn { get; set; }

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) =>
            Interlocked.Increment(ref _joins) == 1
                ? throw new TimeoutException("The database did not respond.")
                : new(IsWithdrawn ? PresenceAccess.Refused("Withdrawn.") : PresenceAccess.Allowed);
    }
}
