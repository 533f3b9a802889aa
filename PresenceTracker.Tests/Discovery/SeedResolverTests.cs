using System.Net.Sockets;
using System.Threading.Channels;
using Akka.Event;
using Akka.TestKit;
using PresenceTracker.Actors;
using PresenceTracker.Tests.Actors;
using PresenceTracker.Tests.Membership;

namespace PresenceTracker.Tests.Discovery;

/// <summary>When the monitor of a node looks up the name of its only seed, and whom it greets then, on virtual time.</summary>
public sealed class SeedResolverTests : VirtualClockTest
{
    private readonly Channel<TaskCompletionSource<IPAddress[]>> _lookUps = Channel.CreateUnbounded<TaskCompletionSource<IPAddress[]>>();
    private readonly TestProbe _network;
    private readonly IActorRef _monitor;

    public SeedResolverTests()
        : base("presence.seeds = [\"a.example:4053\"]")
    {
        // Without remoting, all that is said to other nodes ends there.
        _network = CreateTestProbe();
        Sys.EventStream.Subscribe(_network.Ref, typeof(SuppressedDeadLetter));

        var settings = PresenceSettings.From(Sys.Settings.Config);
        var runtime = new NodeRuntime(settings, new NodeId("10.0.0.5:4053", new Incarnation(1, 1)));
        var options = NodeOptions.From(settings, [], seed: 0, "akka.actor.default-dispatcher");
        Func<string, Task<IPAddress[]>> resolve = LookUpAsync;
        _monitor = CreateTestProbe().ChildActorOf(Props.Create(() => new ReplicaMonitorActor(runtime, options, resolve)));
    }

    [Fact]
    public async Task A_seed_that_was_replaced_is_greeted_at_the_address_that_its_name_has_now()
    {
        var first = CoreDriver.Node("10.0.0.7:4053", counter: 1);
        await AnswerAsync(look => look.SetResult([IPAddress.Parse("10.0.0.7")]));
        await ContactedAsync(first.Address);
        _monitor.Tell(new MembershipEnvelope(first.Address, CoreDriver.Welcome(first)));
        await AdvanceAsync(5);
        Assert.False(_lookUps.Reader.TryPeek(out _));

        _monitor.Tell(new MembershipEnvelope(first.Address, new MembershipMessage.Leaving(first)));
        await AdvanceAsync(5);
        await AnswerAsync(look => look.SetResult([IPAddress.Parse("10.0.0.9")]));

        await ContactedAsync("10.0.0.9:4053");
    }

    [Fact]
    public async Task While_a_name_server_hangs_it_is_not_asked_again()
    {
        for (var interval = 0; interval < 10; interval++)
        {
            await AdvanceAsync(5);
        }

        Assert.Equal(1, _lookUps.Reader.Count);
        await AnswerAsync(look => look.SetException(new SocketException((int)SocketError.TryAgain)));
        await AdvanceAsync(5);
        Assert.Equal(1, _lookUps.Reader.Count);
    }

    private Task<IPAddress[]> LookUpAsync(string host)
    {
        Assert.Equal("a.example", host);
        var look = new TaskCompletionSource<IPAddress[]>();
        _lookUps.Writer.TryWrite(look);
        return look.Task;
    }

    /// <summary>The monitor has been told what came of the look-up when this completes, and greets where it leads.</summary>
    private async Task AnswerAsync(Action<TaskCompletionSource<IPAddress[]>> answer)
    {
        var look = await _lookUps.Reader.ReadAsync().AsTask().InTime();

        // The monitor must await the result before it is set. Otherwise it could start its timer after the clock has advanced.
        await SettleAsync(_monitor);
        await Task.Run(() => answer(look));
        await AdvanceAsync(1);
    }

    private async Task ContactedAsync(string address) =>
        await _network.FishForMessageAsync<SuppressedDeadLetter>(
            lost => lost.Message is MembershipEnvelope { Message: MembershipMessage.Hello hello } && hello.Target == address,
            Expect.WaitTimeout
        );

    private Task AdvanceAsync(double seconds) => AdvanceAsync(_monitor, TimeSpan.FromSeconds(seconds));
}
