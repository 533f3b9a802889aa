using PresenceTracker.Tests.SignalR.Hubs.Rooms;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Rooms in an application that keeps Microsoft's Redis backplane.</summary>
public sealed class RedisBackplaneRoomTests : GuestsTest
{
    [RedisFact]
    public async Task Three_programs_with_rooms_work_on_two_servers()
    {
        await using var redis = await RedisServer.StartAsync();
        foreach (var name in new[] { nameof(TalkProgram), nameof(TeamProgram), nameof(LobbyProgram) })
        {
            await using var program = RoomProgram.Named(name);
            await program.RunWithRoomsAsync(servers: 2, signalR => signalR.AddStackExchangeRedis($"127.0.0.1:{redis.Port}"));
        }
    }

    [RedisFact]
    public async Task A_removed_member_leaves_the_group()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        var (first, second) = (await StartAsync(add: AddRedis, hasBackplane: false), await StartAsync(add: AddRedis, hasBackplane: false));
        var ann = await EnterAsync(first, "Ann", "Ann");
        await UntilListedAsync(second, "Ann");
        var bob = await EnterAsync(second, "Bob", "Ann,Bob");
        var cat = await EnterAsync(second, "Cat", "Ann,Bob,Cat");
        await bob.SeesAsync("Ann,Bob,Cat");
        await ann.CallAsync("Say", Lobby, "hello");
        await Task.WhenAll(bob.ReceivesAsync("hello"), cat.ReceivesAsync("hello"));

        await second.Tracker.RemoveAsync(second.Tracker.GetByKey(LobbyTopic, "bob"));
        await cat.ReceivesAsync("lobby -Bob = Ann,Cat");
        await bob.FailsAsync("Rename", Lobby, "Back");
        await ann.CallAsync("Say", Lobby, "secret");

        await cat.ReceivesAsync("secret");
        await bob.HasReceivedNothingAsync();

        void AddRedis(IServiceCollection services) => services.AddSignalR().AddStackExchangeRedis($"127.0.0.1:{redis.Port}");
    }
}
