using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Calls;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Which calls of one connection overlap after <c>EnableConcurrentPresenceCalls</c>.</summary>
public sealed class ConcurrentCallTests : WebServerTest
{
    private readonly Journal _journal = new();
    private SignalRClient _client = null!;
    private Uri _hub = null!;

    [Fact]
    public void Every_hub_method_has_a_row() =>
        Assert.Equal(
            typeof(PresenceHub).GetMethods().Where(HubRoutes.IsPresenceMethod).Select(method => method.Name).Order(),
            PresenceMethods.ByName.Keys.Order()
        );

    [Fact]
    public async Task A_slow_call_delays_its_topic_and_the_methods_of_the_application_but_no_other_topic()
    {
        await ConnectAsync();

        Task[] waiting = [_client.CallAsync("Watch", "slow"), _client.CallAsync("Leave", "slow")];
        await _client.CallAsync("Watch", "fast");
        var own = _client.CallAsync("Own");
        await WaitUntilDispatchedAsync();
        Assert.Equal(["Watch slow", "Watch fast"], _journal.Started);

        _journal.Gate.SetResult();
        await Task.WhenAll([.. waiting, own]);
        Assert.Equal(["Watch slow", "Watch fast", "Leave slow", "Own"], _journal.Started);
    }

    [Fact]
    public async Task Calls_over_the_limit_wait_for_earlier_ones()
    {
        await ConnectAsync();

        var calls = Enumerable.Range(0, ConnectionCalls.OverlappingMax + 1).Select(n => _client.CallAsync("Watch", $"slow{n}")).ToList();
        await Expect.UntilAsync(() => _journal.Started.Count == calls.Count, "the calls to start");
        calls.Add(_client.CallAsync("Watch", "fast"));
        await using (var other = await SignalRClient.ConnectAsync(_hub))
            await other.CallAsync("Watch", "elsewhere");
        Assert.DoesNotContain("Watch fast", _journal.Started);

        _journal.Gate.SetResult();
        await Task.WhenAll(calls);
    }

    [Theory]
    [InlineData("/hubs/presence")]
    [InlineData("/own")]
    public async Task By_default_a_filter_or_override_that_counts_rooms_sees_one_call_at_a_time(string path)
    {
        var filter = new DelegateHubFilter(
            async (call, next) =>
                call.HubMethodName == "Join" ? await LimitToOneRoomAsync(call.Context, () => next(call).AsTask()) : await next(call)
        );
        await using var app = await HubApp.StartInMemoryAsync(
            add: services => services.AddSingleton(_journal).AddSignalR().AddHubOptions<PresenceHub>(hub => hub.AddFilter(filter)),
            map: routes => routes.MapHub<OwnHub>("/own")
        );
        await using var client = InMemoryServers.NewClient($"{new Uri(app.Url, path)}");
        var joins = Enumerable
            .Range(0, 20)
            .Select(n => Record.ExceptionAsync(() => new PresenceRoom(client, $"room:{n}").JoinAsync("ann")))
            .ToList();

        client.Start();

        Assert.Equal(19, (await Task.WhenAll(joins).InTime()).Count(error => error?.Message == "One room only."));
    }

    private static async Task<T> LimitToOneRoomAsync<T>(HubCallerContext connection, Func<Task<T>> join)
    {
        var result = connection.Items.ContainsKey("joined") ? throw new HubException("One room only.") : await join();
        connection.Items["joined"] = true;
        return result;
    }

    // SignalR rejects an unknown method when it has dispatched all earlier calls.
    private Task WaitUntilDispatchedAsync() => _client.AssertRejectedAsync("does not exist", "Unknown");

    private async Task ConnectAsync()
    {
        var filter = new DelegateHubFilter(
            (call, next) =>
            {
                _journal.Started.Enqueue(string.Join(' ', call.HubMethodArguments.Prepend(call.HubMethodName)));
                return next(call);
            }
        );
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                add: services => filter.AddTo(services.AddSingleton(_journal)),
                map: routes => routes.MapHub<OwnHub>("/own"),
                configure: options => (options.AllowConcurrentHubCode, options.TopicsMax) = (true, 100)
            )
        );
        _hub = new Uri(app.Url, "/own");
        _client = DisposeAfterTest(await SignalRClient.ConnectAsync(_hub));
        await _client.CallAsync("EnableConcurrentPresenceCalls");
    }

    private sealed class Journal
    {
        public ConcurrentQueue<string> Started { get; } = [];

        public TaskCompletionSource Gate { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class OwnHub(HubPresence presence, Journal journal) : PresenceHub(presence)
    {
        public string Own() => Context.ConnectionId;

        public override Task<string> Join(string topic, string? key, JsonElement? meta) =>
            LimitToOneRoomAsync(Context, () => base.Join(topic, key, meta));

        public override async Task Watch(string topic)
        {
            if (topic.StartsWith("slow", StringComparison.Ordinal))
                await journal.Gate.Task;
            await base.Watch(topic);
        }
    }
}
