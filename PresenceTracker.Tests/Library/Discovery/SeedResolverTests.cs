using System.Net.Sockets;
using System.Threading.Channels;
using Akka.Event;
using Akka.TestKit;
using PresenceTracker.Actors;
using PresenceTracker.Discovery;
using PresenceTracker.Tests.Library.Actors;
using PresenceTracker.Tests.Protocol.Membership;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>When the membership actor resolves its seed's name, and which addresses it then contacts. On virtual time.</summary>
public sealed class SeedResolverTests : VirtualClockTest
{
    private readonly Channel<TaskCompletionSource<IPAddress[]>> _lookUps = Channel.CreateUnbounded<TaskCompletionSource<IPAddress[]>>();
    private readonly TestProbe _network;
    private readonly IActorRef _membershipActor;

    public SeedResolverTests()
        : base("presence.seeds = [\"a.example:4053\"]")
    {
        // Without remoting, messages to other nodes become dead letters.
        _network = CreateTestProbe();
        Sys.EventStream.Subscribe(_network.Ref, typeof(SuppressedDeadLetter));

        var settings = PresenceSettings.From(Sys.Settings.Config);
        var runtime = new NodeRuntime(settings, new NodeId("10.0.0.5:4053", new Incarnation(1, 1)), TimeProvider.System);
        var discoveries = ImmutableArray<IDiscovery>.Empty;
        Func<string, Task<IPAddress[]>> resolve = LookUpAsync;
        _membershipActor = CreateTestProbe().ChildActorOf(Props.Create(() => new ReplicaMonitorActor(runtime, discoveries, resolve)));
    }

    [Fact]
    public async Task A_replaced_seed_is_contacted_at_its_new_address()
    {
        var first = CoreDriver.Node("10.0.0.7:4053", counter: 1);
        await AnswerAsync(lookup => lookup.SetResult([IPAddress.Parse("10.0.0.7")]));
        await ContactedAsync(first.Address);
        _membershipActor.Tell(new MembershipEnvelope(first.Address, CoreDriver.Welcome(first)));
        await AdvanceAsync(seconds: 5);
        Assert.False(_lookUps.Reader.TryPeek(out _));

        _membershipActor.Tell(new MembershipEnvelope(first.Address, new MembershipMessage.Leaving(first)));
        await AdvanceAsync(seconds: 5);
        await AnswerAsync(lookup => lookup.SetResult([IPAddress.Parse("10.0.0.9")]));

        await ContactedAsync("10.0.0.9:4053");
    }

    [Fact]
    public async Task No_second_lookup_starts_while_one_is_pending()
    {
        for (var interval = 0; interval < 10; interval++)
        {
            await AdvanceAsync(seconds: 5);
        }

        Assert.Equal(1, _lookUps.Reader.Count);
        await AnswerAsync(lookup => lookup.SetException(new SocketException((int)SocketError.TryAgain)));
        await AdvanceAsync(seconds: 5);
        Assert.Equal(1, _lookUps.Reader.Count);
    }

    private Task<IPAddress[]> LookUpAsync(string host)
    {
        Assert.Equal("a.example", host);
        var lookup = new TaskCompletionSource<IPAddress[]>();
        _lookUps.Writer.TryWrite(lookup);
        return lookup.Task;
    }

    /// <summary>Completes the next lookup, and advances the clock until the actor contacts the resolved addresses.</summary>
    private async Task AnswerAsync(Action<TaskCompletionSource<IPAddress[]>> answer)
    {
        var lookup = await _lookUps.Reader.ReadAsync().AsTask().InTime();

        // The actor must await the result before it is set. Otherwise it could start its timer after the clock has advanced.
        await SettleAsync(_membershipActor);
        await Task.Run(() => answer(lookup));
        await AdvanceAsync(seconds: 1);
    }

    private async Task ContactedAsync(string address) =>
        await _network.FishForMessageAsync<SuppressedDeadLetter>(
            letter => letter.Message is MembershipEnvelope { Message: MembershipMessage.Hello hello } && hello.Target == address,
            Expect.WaitTimeout
        );

    private Task AdvanceAsync(double seconds) => AdvanceAsync(_membershipActor, TimeSpan.FromSeconds(seconds));
}
