using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Clients on two nodes receive each change exactly once, with and without a backplane.</summary>
public sealed class GapFreeTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Time = TimeSpan.FromSeconds(LongTests.AreOn ? 10 : 2);

    [Fact]
    public async Task Client_lists_match_the_server_after_rapid_joins_and_leaves()
    {
        await using var first = await HubApp.StartAsync(configure: Unlimited);
        await using var second = await HubApp.StartAsync(first: first, configure: Unlimited);

        Figures.Print(output, await RoomChurn.RunAsync(first, second, Time));
    }

    [RedisFact]
    public async Task No_event_is_duplicated_or_lost_with_a_Redis_backplane()
    {
        await using var redis = await RedisServer.StartAsync();
        await using var first = await StartAsync(first: null);
        await using var second = await StartAsync(first);
        await using (var speaker = await SignalRClient.ConnectAsync(new Uri(first.Url, OwnHub.Path)))
        await using (var listener = await SignalRClient.ConnectAsync(new Uri(second.Url, OwnHub.Path)))
        {
            // Confirm that the backplane is in use.
            await speaker.CallAsync("Say", "hello");
            Assert.Equal("hello", (await listener.NextAsync()).Topic);
        }

        await using (var ann = await UsersClient.ConnectAsync(first, "ann"))
        {
            await ann.ReceivesAsync("list ann");
            await using var bob = await UsersClient.ConnectAsync(second, "bob");
            await ann.ReceivesAsync("online bob");
            await using var carl = await UsersClient.ConnectAsync(second, "carl");
            await ann.ReceivesAsync("online carl");
        }

        Figures.Print(output, $"with Redis: {await RoomChurn.RunAsync(first, second, Time)}");

        Task<HubApp> StartAsync(HubApp? first) =>
            HubApp.StartAsync(
                first: first,
                configure: Unlimited,
                map: app =>
                {
                    UsersHub.Map(app);
                    app.MapHub<OwnHub>(OwnHub.Path);
                },
                add: services => UsersHub.AddTo(services).AddStackExchangeRedis($"127.0.0.1:{redis.Port}")
            );
    }

    private static void Unlimited(PresenceHubOptions options) =>
        (options.CallsBurst, options.CallsPerSecond) = (int.MaxValue, int.MaxValue);
}
