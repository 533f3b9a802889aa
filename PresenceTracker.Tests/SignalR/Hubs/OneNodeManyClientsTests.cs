using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>How a node fans a change out to its connections.</summary>
public sealed class OneNodeManyClientsTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task A_diff_is_encoded_once_for_all_connections_of_a_node()
    {
        const int Clients = 20;
        const int Changes = 10;
        var protocol = new CountingProtocol();
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddSingleton<IHubProtocol>(protocol));
        using var probe = new MeterProbe(app.Tracker.Self.Address);
        var clients = new List<SignalRClient>();
        var sent = 0;
        for (var n = 0; n < Clients; n++)
        {
            clients.Add(await SignalRClient.ConnectAsync(app));
            await clients[n].JoinAsync(Room, $"user {n}");
            sent += await ReadUntilListedAsync(clients[n], $"user {n}");
        }

        foreach (var client in clients.SkipLast(1))
        {
            sent += await ReadUntilListedAsync(client, $"user {Clients - 1}");
        }

        protocol.Encoded.Clear();
        var (diffs, encoded, _) = ReadCounters();
        for (var n = 0; n < Changes; n++)
        {
            await app.Tracker.TrackAsync(Room, $"bob {n}", Owner.Lease(TimeSpan.FromHours(1)));
            foreach (var client in clients)
            {
                Assert.Equal([$"bob {n}"], (await client.NextDiffAsync()).Joins);
            }
        }

        Assert.Equal(Changes, protocol.Encoded[HubEvent.Diff]);
        Assert.Equal((diffs + Changes, encoded + Changes), (ReadCounters().Diffs, ReadCounters().Encoded));

        // A client can receive a diff before the node updates the metric.
        await Expect.UntilAsync(
            () => ReadCounters().Sent == sent + (Clients * Changes),
            "all are counted",
            () => $"{ReadCounters()} after {sent}"
        );
        foreach (var client in clients)
        {
            await client.DisposeAsync();
        }

        (double Diffs, double Encoded, double Sent) ReadCounters() =>
            (
                probe.Read("presence.feeds.diffs"),
                probe.Read("presence.feeds.encoded", "kind=Diff"),
                probe.Read("presence.feeds.sent", "kind=Diff")
            );
    }

    [Fact]
    public async Task A_backplane_registered_later_carries_hub_messages_but_no_presence_events()
    {
        await using var app = await HubApp.StartInMemoryAsync(
            add: services => services.AddSingleton(typeof(HubLifetimeManager<>), typeof(CountingManager<>)),
            map: app => app.MapHub<OwnHub>(OwnHub.Path)
        );
        var manager = Assert.IsType<CountingManager<OwnHub>>(app.Services.GetRequiredService<HubLifetimeManager<OwnHub>>());
        await using var alice = await SignalRClient.ConnectAsync(new Uri(app.Url, OwnHub.Path));
        await alice.CallAsync("Enter", Room, "alice");
        Assert.Equal(["alice"], (await alice.NextAsync()).Keys);

        await app.Tracker.TrackAsync(Room, "bob", Owner.Lease(TimeSpan.FromHours(1)));
        Assert.Equal(["bob"], (await alice.NextDiffAsync()).Joins);
        await alice.CallAsync("Say", "hello");

        Assert.Equal(1, manager.Connections);
        Assert.Equal(["said"], manager.Sent);
    }

    [Fact]
    public async Task Reading_the_queue_length_metric_does_not_block_on_a_write_in_progress()
    {
        using var releaseEncoder = new ManualResetEventSlim();
        var isEncoding = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var protocol = new CountingProtocol
        {
            Encoding = name =>
            {
                if (name == HubEvent.Diff)
                {
                    isEncoding.TrySetResult();
                    releaseEncoder.Wait(Expect.WaitTimeout);
                }
            },
        };
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddSingleton<IHubProtocol>(protocol));
        using var probe = new MeterProbe(app.Tracker.Self.Address);
        await using var client = await SignalRClient.ConnectAsync(app);
        await client.CallAsync("Watch", Room);
        await client.NextAsync();
        await app.Tracker.TrackAsync(Room, "bob", Owner.Lease(TimeSpan.FromHours(1)));
        await isEncoding.Task.InTime();
        try
        {
            await Task.Run(() => probe.Read("presence.feeds.queued.max")).WaitAsync(Expect.WaitTimeout / 2);
        }
        finally
        {
            releaseEncoder.Set();
        }

        Assert.Equal(["bob"], (await client.NextDiffAsync()).Joins);
    }

    /// <summary>Reads events until the key is listed.</summary>
    /// <returns>The number of diffs read.</returns>
    private static async Task<int> ReadUntilListedAsync(SignalRClient client, string key)
    {
        var diffs = 0;
        HubEvent next;
        do
        {
            next = await client.NextAsync();
            diffs += next.Name == HubEvent.Diff ? 1 : 0;
        } while (next.Name == HubEvent.State ? !next.Keys.Contains(key) : !next.Joins.Contains(key));

        return diffs;
    }
}

/// <summary>A fake backplane that records broadcasts and counts connections.</summary>
internal sealed class CountingManager<THub>(ILogger<DefaultHubLifetimeManager<THub>> logger) : DefaultHubLifetimeManager<THub>(logger)
    where THub : Hub
{
    private int _connections;

    public ConcurrentQueue<string> Sent { get; } = new();

    public int Connections => Volatile.Read(ref _connections);

    public override Task OnConnectedAsync(HubConnectionContext connection)
    {
        Interlocked.Increment(ref _connections);
        return base.OnConnectedAsync(connection);
    }

    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        Interlocked.Decrement(ref _connections);
        return base.OnDisconnectedAsync(connection);
    }

    public override Task SendAllAsync(string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        Sent.Enqueue(methodName);
        return base.SendAllAsync(methodName, args, cancellationToken);
    }
}
