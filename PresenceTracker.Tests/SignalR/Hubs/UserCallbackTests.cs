using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>How the callbacks of <c>AddPresence&lt;THub&gt;()</c> are run, and how their messages are sent.</summary>
public sealed class UserCallbackTests : WebServerTest
{
    private const string Topic = "online";

    private readonly FakeTimeProvider _time = new();
    private HubApp _app = null!;

    [Fact]
    public async Task Each_callback_has_its_own_scope_which_is_disposed_afterwards()
    {
        ConcurrentBag<ScopedService> used = [];
        await StartAsync(options =>
            options.OnUserOnline = async (client, user) =>
            {
                var service = client.Services.GetRequiredService<ScopedService>();
                await Task.Yield();
                used.Add(client.Services.GetRequiredService<ScopedService>());
                await client.SendAsync("online", !service.IsDisposed && used.Contains(service) ? user : "wrong scope");
            }
        );
        var clients = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => ConnectAsync(user: null, "list ")));

        await TrackAsync(["ann", "bob"]);

        await Task.WhenAll(clients.Select(client => client.ReceivesAsync("online ann", "online bob")));
        Assert.Equal(20, used.Distinct().Count());
        await Expect.UntilAsync(() => used.All(service => service.IsDisposed), "the scopes to be disposed");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_user_that_the_hub_rejects_is_not_announced_by_default_and_never_gets_a_leave_grace(bool isDefault)
    {
        await StartAsync(options => options.TrackAfterConnected &= isDefault);
        var ann = await ConnectAsync("ann", "list ann");

        Assert.Matches("^closed .*Go away", await (await ConnectAsync(UsersHub.Unwelcome)).NextAsync());

        await ConnectAsync("bob", "list ann,bob");
        await ann.ReceivesAsync(isDefault ? ["online bob"] : ["online unwelcome", "offline unwelcome", "online bob"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_user_whose_connection_the_hub_aborts_gets_no_leave_grace(bool isDefault)
    {
        await StartAsync(options => options.TrackAfterConnected &= isDefault);
        var ann = await ConnectAsync("ann", "list ann");

        Assert.StartsWith("closed", await (await ConnectAsync(UsersHub.Aborted)).NextAsync(), StringComparison.Ordinal);

        await ConnectAsync("bob", "list ann,bob");
        await ann.ReceivesAsync(isDefault ? ["online bob"] : ["online aborted", "offline aborted", "online bob"]);
    }

    [Fact]
    public async Task Hanging_list_callbacks_delay_no_other_client_and_time_out()
    {
        var hanging = 0;
        await StartAsync(options =>
            options.OnUserList = (client, users) =>
            {
                if (client.UserId is not null)
                    return client.SendAsync("list", string.Join(',', users));

                Interlocked.Increment(ref hanging);
                return new TaskCompletionSource().Task;
            }
        );
        await TrackAsync(LongIds(1_000));
        var stuck = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => ConnectAsync(user: null)));
        await Expect.UntilAsync(() => Volatile.Read(ref hanging) == stuck.Length, "the callbacks to hang");

        Assert.EndsWith(",ann", await (await ConnectAsync("ann")).NextAsync(), StringComparison.Ordinal);

        var closed = stuck[0].NextAsync();
        await Expect.UntilAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(10));
                return closed.IsCompleted;
            },
            "a callback to time out"
        );
        Assert.StartsWith("closed", await closed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_can_take_4_seconds_for_a_2_MB_list_while_another_waits_for_the_memory(bool isBuiltByCallback)
    {
        var ids = LongIds(8_000).ToArray();
        await StartAsync(options =>
            options.OnUserList = (client, users) => client.SendAsync("list", "users", isBuiltByCallback ? ids : users)
        );
        var sessions = _app.Services.GetRequiredService<SessionRegistry>();
        if (!isBuiltByCallback)
            await TrackAsync(ids);
        using var slow = await RawHubSocket.ConnectAsync(new Uri(_app.Url, UsersHub.Path));
        await Expect.UntilAsync(
            () => sessions.All.Any(session => sessions.Budget.Stalls.IsBlocked(session.Outbox)),
            "the list to be written"
        );
        using var waiting = await RawHubSocket.ConnectAsync(new Uri(_app.Url, UsersHub.Path));
        await Expect.UntilAsync(() => sessions.Budget.Copies.Blockers().Length == 1, "the second list to wait");
        Assert.False(sessions.Budget.Presence.IsFull, "Waiting lists must leave room for the diffs of other topics.");

        _time.Advance(TimeSpan.FromSeconds(4));

        // The waiting client's encoded list is only weakly referenced if the callback built it, so this forces a new encoding.
        GC.Collect();
        Assert.Equal(8_000, (await slow.ReadAsync()).Data.GetArrayLength());
        Assert.Equal(8_000, (await waiting.ReadAsync()).Data.GetArrayLength());
    }

    [Fact]
    public async Task Batched_events_arrive_once_across_a_stateful_reconnect()
    {
        await StartAsync(_ => { });
        var balancer = DisposeAfterTest(new Balancer(_app.Url));
        var ann = DisposeAfterTest(new HubConnectionBuilder().WithUrl(new Uri(balancer.Url, "/stateful")).WithStatefulReconnect().Build());
        ConcurrentQueue<string> online = [];
        ann.On<string>("online", online.Enqueue);
        await ann.StartAsync().InTime();
        await ann.InvokeAsync("Echo", "connected").InTime();
        await TrackAsync(["a", "b", "c"]);
        await Expect.UntilAsync(() => online.Count == 3, "the first batch");

        balancer.Partition();
        await TrackAsync(["d", "e", "f"]);
        balancer.Heal();

        await Expect.UntilAsync(() => online.Contains("f"), "the second batch");
        Assert.Equal(["a", "b", "c", "d", "e", "f"], online);
    }

    [Fact]
    public async Task Callbacks_hubs_sockets_and_event_streams_share_one_subscription()
    {
        await StartAsync(_ => { });
        using var metrics = new MeterProbe(_app.Tracker.Self.Address);

        await ConnectAsync("ann", "list ann");
        await ConnectAsync("bob", "list ann,bob");
        await DisposeAfterTest(await SignalRClient.ConnectAsync(_app)).JoinAndReadStateAsync(Topic, "cat");
        await DisposeAfterTest(await SocketClient.ConnectAsync(_app.Url)).JoinAsync(Topic);
        await DisposeAfterTest(await _app.WatchAsync(Topic)).NextAsync("presence_state");

        await Expect.UntilAsync(() => metrics.Read("presence.subscriptions") == 1, "one subscription for the topic");
    }

    private static IEnumerable<string> LongIds(int count) => Enumerable.Range(0, count).Select(n => $"{n}".PadLeft(250, '0'));

    private async Task TrackAsync(IEnumerable<string> users) =>
        await _app.Tracker.TrackManyAsync([.. users.Select(user => new TrackRequest(Topic, user, Owner.Connection("other"), Meta.Empty))]);

    private async Task StartAsync(Action<UserTrackingOptions> configure) =>
        _app = DisposeAfterTest(
            await HubApp.StartAsync(
                "presence.leave-grace = 1 h",
                configure: options => options.NodeQueueBytesMax = 4_000_000,
                add: services => UsersHub.AddTo(services.AddScoped<ScopedService>().AddSingleton<TimeProvider>(_time), configure),
                map: app =>
                {
                    UsersHub.Map(app);
                    app.MapHub<UsersHub>("/stateful", options => options.AllowStatefulReconnects = true);
                }
            )
        );

    private async Task<UsersClient> ConnectAsync(string? user, params string[] expected)
    {
        var client = DisposeAfterTest(await UsersClient.ConnectAsync(_app, user));
        await client.ReceivesAsync(expected);
        return client;
    }

    private sealed class ScopedService : IDisposable
    {
        public bool IsDisposed { get; private set; }

        public void Dispose() => IsDisposed = true;
    }
}
