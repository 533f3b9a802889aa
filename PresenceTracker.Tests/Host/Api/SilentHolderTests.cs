using PresenceTracker.Tests.Library.Diagnostics;
using Replay;

namespace PresenceTracker.Tests.Host.Api;

/// <summary>Requests to one node for a lease whose holder, another node, is up but does not respond.</summary>
public sealed class SilentHolderTests : WebServerTest
{
    private const int OutstandingMax = 1_024;

    private HostNode _holder = null!;
    private HostNode _forwarder = null!;
    private IInternalActorRef _leases = null!;

    public override async Task InitializeAsync()
    {
        _holder = DisposeAfterTest(await HostNode.StartAsync());
        _forwarder = DisposeAfterTest(
            await HostNode.StartAsync(WebServer.UseDefaultForwardingTimeout, ["--seeds", _holder.Tracker.Self.Address])
        );
        await _holder.PutAsync(Room, "alice");
        await Expect.UntilAsync(() => _forwarder.Tracker.List(Room).Contains("alice"), "alice is seen on the other node");
        _leases = (IInternalActorRef)await _holder.Node.System.ActorSelection("/system/presence/leases").ResolveOne(Expect.WaitTimeout);
        _leases.Suspend();
    }

    [Fact]
    public async Task A_delete_gets_503_if_the_holder_does_not_respond()
    {
        var problem = await Problem.AssertAsync(
            await _forwarder.Http.DeleteAsync(HostNode.PathOf(Room, "alice", "")),
            HttpStatusCode.ServiceUnavailable
        );

        Assert.Contains("did not answer within 1 s", (string)problem["detail"]!, StringComparison.Ordinal);
        Assert.Equal(["alice"], _forwarder.Tracker.List(Room).Keys);

        // The holder carries out the request late, so a retry finds nothing left to end.
        _leases.Resume();
        await Expect.UntilAsync(() => !_forwarder.Tracker.List(Room).Contains("alice"), "alice has gone");
        using var again = await _forwarder.Http.DeleteAsync(HostNode.PathOf(Room, "alice", ""));
        Assert.Equal(HttpStatusCode.NotFound, again.StatusCode);
    }

    /// <summary>The Replay sample's HTTP client must treat the 503 as temporary, and not as a dead node.</summary>
    [Fact]
    public async Task The_replay_client_retries_a_delete_that_the_holder_did_not_answer()
    {
        _leases.Resume();
        await _holder.PutAsync(Room, "alice", query: "?lease=1h&owner=replay");
        await Expect.UntilAsync(() => _forwarder.Tracker.List(Room).MetaCount == 2, "the replay's presence is listed beside the other");
        _leases.Suspend();
        using var probe = new MeterProbe(_forwarder.Tracker.Self.Address);
        using var replayClient = new Node(_forwarder.Url, apiKey: null);

        var ended = replayClient.UntrackAsync(new RoomUser(Room, "alice"));
        await Expect.UntilAsync(() => probe.Read("presence.leases.forwarded") > 0, "the delete to be forwarded");
        _leases.Resume();

        await ended.InTime();
        Assert.False(replayClient.IsLost, "The client marked a responsive node as lost.");
        await Expect.UntilAsync(() => _forwarder.Tracker.List(Room).MetaCount == 1, "the replay's presence has gone");
    }

    [Fact]
    public async Task Too_many_pending_lease_requests_get_503_with_Retry_After()
    {
        var owner = Owner.Lease(TimeSpan.FromHours(1), "http");
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        while (true)
        {
            // The HTTP request must arrive during the second in which these calls are pending. A busy machine may need several attempts.
            timeout.Token.ThrowIfCancellationRequested();
            var waiting = Enumerable.Range(0, OutstandingMax).Select(_ => _forwarder.Tracker.UntrackAsync(Room, "alice", owner)).ToList();
            using var refused = await _forwarder.Http.DeleteAsync(HostNode.PathOf(Room, "alice", ""));
            try
            {
                await Task.WhenAll(waiting);
            }
            catch (LimitExceededException)
            {
                // The HTTP request took a slot before the last call did.
                continue;
            }

            if (refused.Headers.RetryAfter is null && refused.StatusCode == HttpStatusCode.ServiceUnavailable)
            {
                continue;
            }

            var problem = await Problem.AssertAsync(refused, HttpStatusCode.ServiceUnavailable);
            Assert.Equal("lease-requests", (string)problem["limit"]!);
            Assert.Equal(TimeSpan.FromSeconds(1), refused.Headers.RetryAfter!.Delta);
            return;
        }
    }
}
