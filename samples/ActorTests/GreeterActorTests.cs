using Akka.DependencyInjection;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using PresenceTracker;
using PresenceTracker.Owners;
using Xunit;

namespace ActorTests;

/// <summary>Akka.Hosting's TestKit gives each test its own actor system, with a tracker that is ready immediately.</summary>
public sealed class GreeterActorTests : Akka.Hosting.TestKit.TestKit
{
    private const string Room = "lobby";

    protected override void ConfigureServices(HostBuilderContext context, IServiceCollection services) => services.AddPresenceTracker();

    // Akka.NET recommends these settings for tests. They check that all messages and Props can be serialized.
    protected override void ConfigureAkka(AkkaConfigurationBuilder builder, IServiceProvider provider) =>
        builder.AddHocon("akka.actor { serialize-messages = on, serialize-creators = on }", HoconAddMode.Prepend).WithPresenceTracker();

    [Fact]
    public async Task Greeter_greets_new_users_and_leaves_when_it_stops()
    {
        var stop = TestContext.Current.CancellationToken;
        var tracker = Host.Services.GetRequiredService<Tracker>();
        await using var room = await tracker.SubscribeAsync(Room, stop);
        await using var changes = room.Diffs(stop).GetAsyncEnumerator(stop);

        var greeter = Sys.ActorOf(DependencyResolver.For(Sys).Props<GreeterActor>(Room, TestActor));
        Assert.True(await changes.MoveNextAsync());
        Assert.Equal(["greeter"], changes.Current.KeysJoined);

        await tracker.TrackAsync(Room, "alice", Owner.Connection("c1"), cancellationToken: stop);
        await ExpectMsgAsync("Hello, alice!", cancellationToken: stop);
        Assert.True(await changes.MoveNextAsync());

        Sys.Stop(greeter);
        Assert.True(await changes.MoveNextAsync());
        Assert.Equal(["greeter"], changes.Current.KeysLeft);
    }
}
