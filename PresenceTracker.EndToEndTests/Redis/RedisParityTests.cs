using Microsoft.Extensions.Hosting;
using PresenceTracker.Tests.SignalR.Backplane;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Runs the same steps against our backplane and against Redis, with two servers and a client on each.</summary>
public sealed class RedisParityTests : WebServerTest
{
    private Action<ISignalRServerBuilder> _addBackplane = null!;
    private HubServer _first = null!;
    private EchoClient _ann = null!;
    private EchoClient _bob = null!;

    [Fact]
    public Task The_presence_backplane_passes_the_parity_scenario() =>
        RunAsync(signalR => signalR.AddPresenceBackplane(), isolatesClients: true);

    [RedisFact]
    public async Task The_Redis_backplane_passes_the_parity_scenario()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        await RunAsync(signalR => signalR.AddStackExchangeRedis($"127.0.0.1:{redis.Port}"), isolatesClients: false);
    }

    /// <param name="isolatesClients">Whether group members on the server of a stalled client keep receiving. With Redis they wait.</param>
    private async Task RunAsync(Action<ISignalRServerBuilder> addBackplane, bool isolatesClients)
    {
        _addBackplane = addBackplane;
        _first = DisposeAfterTest(await HubServer.StartAsync(null, addBackplane));
        var second = DisposeAfterTest(await HubServer.StartAsync(_first, addBackplane));
        (_ann, _bob) = (DisposeAfterTest(await EchoClient.ConnectAsync(_first)), DisposeAfterTest(await EchoClient.ConnectAsync(second)));

        await GroupChangesIgnoreACanceledTokenAsync();
        await AClientThatStopsReadingDelaysNoSenderAsync(isolatesClients);
        await ALargeMessageArrivesAsync();
        await MessagesOfAShortJobArriveAsync("done");
        await MessagesOfAShortJobArriveAsync([.. "abc".Select(letter => new string(letter, 900_000))]);
    }

    private async Task GroupChangesIgnoreACanceledTokenAsync()
    {
        var canceled = new CancellationToken(canceled: true);
        foreach (var client in new[] { _ann, _bob })
        {
            await _first.Context.Groups.AddToGroupAsync(client.Id, "room", canceled).InTime();
            await _first.Context.Groups.AddToGroupAsync(client.Id, "left", canceled).InTime();
            await _first.Context.Groups.RemoveFromGroupAsync(client.Id, "left", canceled).InTime();
        }

        await _first.Context.Clients.Group("left").SendAsync("Echo", "to nobody");
        await _first.Context.Clients.Group("room").SendAsync("Echo", "to the room");
        await AssertBothReceiveAsync("to the room");
    }

    private async Task AClientThatStopsReadingDelaysNoSenderAsync(bool isolatesClients)
    {
        using var stalled = await StalledClient.JoinAsync(_first, "room", _ann);
        var texts = Enumerable.Range(0, 30).Select(n => $"{n}:{new string('x', n % 2 == 0 ? 20_000 : 100_000)}").ToArray();
        foreach (var text in texts)
        {
            await _first.Context.Clients.Group("room").SendAsync("Echo", text).InTime();
        }

        await _bob.ReceivesAsync(texts);
        if (isolatesClients)
            await _ann.ReceivesAsync(texts);

        // The stalled client stayed connected and missed nothing.
        foreach (var text in texts)
        {
            Assert.Equal(text, await stalled.ReadAsync());
        }

        if (!isolatesClients)
            await _ann.ReceivesAsync(texts);
    }

    private async Task ALargeMessageArrivesAsync()
    {
        var text = new string('x', 3_000_000);
        await _first.Context.Clients.All.SendAsync("Echo", text).InTime();
        await AssertBothReceiveAsync(text);
    }

    /// <summary>A host starts, sends and stops. A service that was registered before the backplane sends as it stops.</summary>
    private async Task MessagesOfAShortJobArriveAsync(params string[] texts)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHostedService<SendOnStopService>();
        _addBackplane(builder.Services.AddSignalR());
        builder.Services.AddPresenceTracker(options =>
        {
            options.NodePort = 0;
            options.Seeds.Add(_first.Tracker.Self.Address);
        });
        using (var job = builder.Build())
        {
            await job.StartAsync().InTime();
            var clients = job.Services.GetRequiredService<IHubContext<EchoHub>>().Clients;
            foreach (var text in texts)
            {
                await clients.Group("room").SendAsync("Echo", text).InTime();
            }

            await job.StopAsync().InTime();
        }

        await AssertBothReceiveAsync([.. texts, "farewell"]);
    }

    private Task AssertBothReceiveAsync(params string[] texts) => Task.WhenAll(_ann.ReceivesAsync(texts), _bob.ReceivesAsync(texts));

    private sealed class SendOnStopService(IHubContext<EchoHub> hub) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) =>
            hub.Clients.Group("room").SendAsync("Echo", "farewell", cancellationToken);
    }
}
