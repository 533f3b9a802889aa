using Akka;
using Akka.Cluster.Tools.Client;
using PresenceTracker.Clients;
using PresenceTracker.Tests.Library.Actors;
using PresenceTracker.Tests.Library.Wire;

namespace PresenceTracker.Tests.Clients.Gateway;

/// <summary>How a <see cref="PresenceClient"/> sends and renews its leases. The test plays the gateway node.</summary>
public sealed class LeasingActorTests : VirtualTimeTest
{
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(30);

    private readonly Recorder _cluster;
    private readonly IActorRef _leasing;

    public LeasingActorTests()
        : base("akka.loglevel = WARNING")
    {
        _cluster = new Recorder(Sys, "cluster");
        _leasing = Sys.ActorOf(Props.Create(() => new LeasingActor(_cluster, Lease, null)));
    }

    [Fact]
    public async Task An_unanswered_batch_is_resent_and_new_calls_wait_for_its_response()
    {
        var first = Renew("alice");
        var sent = Assert.Single(await TakeSentAsync());
        var second = Renew("bob");
        var third = End("alice");
        Assert.Empty(await TakeSentAsync());

        await AdvanceAsync(TimeSpan.FromSeconds(2.5));
        Assert.Same(sent, Assert.Single(await TakeSentAsync()));
        Answer(sent, TrackStatus.Tracked);
        Assert.Equal(TrackStatus.Tracked, (await first.Completion.Task.InTime()).Status);

        // A duplicate response to the resent batch.
        Answer(sent, TrackStatus.Unchanged);
        var next = Assert.Single(await TakeSentAsync());
        Assert.Equal(["bob", "alice"], next.Leases.Select(call => call.Id.Key));
        Answer(next, TrackStatus.Tracked, TrackStatus.Untracked);
        Assert.Equal(TrackStatus.Tracked, (await second.Completion.Task.InTime()).Status);
        Assert.Equal(TrackStatus.Untracked, (await third.Completion.Task.InTime()).Status);
    }

    [Fact]
    public async Task A_silent_gateway_causes_a_warning()
    {
        using var log = new WarningLog(Sys);
        Renew("alice");

        for (var second = 0; second < 15; second++)
        {
            await TakeSentAsync();
            await AdvanceAsync(TimeSpan.FromSeconds(1));
        }

        await log.WaitForAsync("No gateway is responding: no contact point is up, or none has presence.cluster.gateway = on");
    }

    [Fact]
    public async Task Leases_are_renewed_three_times_per_duration_until_ended_or_rejected()
    {
        Renew("alice");
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Tracked);
        for (var renewals = 0; renewals < 3; renewals++)
        {
            await AdvanceAsync(TimeSpan.FromSeconds(9.5));
            Assert.Empty(await TakeSentAsync());
            await AdvanceAsync(TimeSpan.FromSeconds(0.5));
            var renewal = Assert.Single(await TakeSentAsync());
            Assert.Equal(Lease, SingleRenewalIn(renewal).Duration);
            Answer(renewal, TrackStatus.Unchanged);
        }

        End("alice");
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Untracked);
        var rejected = Renew("bob");
        Reject(Assert.Single(await TakeSentAsync()));
        await Assert.ThrowsAsync<RefusedByClusterException>(() => rejected.Completion.Task.InTime());

        await AdvanceAsync(Lease);
        Assert.Empty(await TakeSentAsync());
    }

    [Fact]
    public async Task Renewals_use_the_last_meta_that_was_not_rejected()
    {
        var (first, rejected, last) = (Metas.From(new { n = 1 }), Metas.From(new { n = 2 }), Metas.From(new { n = 3 }));
        Renew("alice", first);
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Tracked);
        Renew("alice", rejected);
        Reject(Assert.Single(await TakeSentAsync()));
        await AdvanceAsync(Lease / 3);
        var renewal = Assert.Single(await TakeSentAsync());
        Assert.Equal(first, SingleRenewalIn(renewal).Meta);
        Answer(renewal, TrackStatus.Unchanged);

        Renew("alice", rejected);
        Renew("alice", last);
        Reject(Assert.Single(await TakeSentAsync()));
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Updated);
        await AdvanceAsync(Lease / 3);
        Assert.Equal(last, SingleRenewalIn(Assert.Single(await TakeSentAsync())).Meta);
    }

    [Fact]
    public async Task An_abandoned_track_is_not_sent_or_is_undone_after_its_response()
    {
        var sent = Renew("alice");
        var unsent = Renew("bob");
        Abandon(sent);
        Abandon(unsent);
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Tracked);
        var end = Assert.Single(await TakeSentAsync());
        Assert.Equal(("alice", true), (Assert.Single(end.Leases).Id.Key, end.Leases[0] is LeaseCall.End));
        Answer(end, TrackStatus.Untracked);

        // The caller cancels just as the response arrives.
        var answered = Renew("cleo");
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Tracked);
        Abandon(answered);
        end = Assert.Single(await TakeSentAsync());
        Assert.Equal(("cleo", true), (Assert.Single(end.Leases).Id.Key, end.Leases[0] is LeaseCall.End));
        Answer(end, TrackStatus.Untracked);

        await AdvanceAsync(Lease);
        Assert.Empty(await TakeSentAsync());
    }

    [Fact]
    public async Task Abandoning_one_call_keeps_a_lease_that_another_call_tracks()
    {
        var first = Renew("alice");
        var second = Renew("alice");
        Abandon(first);
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Tracked);
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Unchanged);
        Assert.Equal(TrackStatus.Unchanged, (await second.Completion.Task.InTime()).Status);

        var third = Renew("alice");
        Abandon(third);
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Unchanged);
        Assert.Empty(await TakeSentAsync());

        await AdvanceAsync(Lease / 3);
        Assert.IsType<LeaseCall.Renewal>(Assert.Single(Assert.Single(await TakeSentAsync()).Leases));
    }

    [Fact]
    public async Task A_rejected_renewal_is_logged_and_retried()
    {
        using var log = new WarningLog(Sys);
        Renew("alice");
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Tracked);
        await AdvanceAsync(Lease / 3);

        Reject(Assert.Single(await TakeSentAsync()));

        await log.WaitForAsync($"Failed to renew the lease of alice in {Room}: no");
        await AdvanceAsync(Lease / 3);
        Assert.IsType<LeaseCall.Renewal>(Assert.Single(Assert.Single(await TakeSentAsync()).Leases));
    }

    /// <summary>A node that was full has room a moment later.</summary>
    [Fact]
    public async Task A_lease_accepted_after_a_rejection_is_renewed()
    {
        Renew("alice");
        Renew("alice");
        Reject(Assert.Single(await TakeSentAsync()));
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Tracked);

        await AdvanceAsync(Lease / 3);
        Assert.Single(Assert.Single(await TakeSentAsync()).Leases);
    }

    [Fact]
    public async Task A_lease_with_only_rejected_and_abandoned_calls_is_forgotten()
    {
        Renew("alice", Metas.From(new { n = 1 }));
        var second = Renew("alice", Metas.From(new { n = 2 }));
        Abandon(second);
        Reject(Assert.Single(await TakeSentAsync()));

        await AdvanceAsync(Lease);
        Assert.Empty(await TakeSentAsync());
    }

    [Fact]
    public async Task Batches_respect_the_size_limit_and_excess_calls_are_rejected()
    {
        var calls = Enumerable.Range(0, LeasingActor.WaitingMax + 2).Select(number => Renew($"key-{number}")).ToList();
        var rejected = await Assert.ThrowsAsync<LimitExceededException>(() => calls[^1].Completion.Task.InTime());
        Assert.True(rejected.IsTemporary);
        var renewed = await AnswerAllAsync();
        Assert.Equal(LeasingActor.WaitingMax + 1, renewed);

        var ended = _leasing.Ask<Done>(new LeasingActor.EndAll());
        Assert.Equal(renewed, await AnswerAllAsync());
        await ended.InTime();
    }

    [Fact]
    public async Task Calls_fail_once_shutdown_has_begun()
    {
        Renew("alice");
        Answer(Assert.Single(await TakeSentAsync()), TrackStatus.Tracked);

        var ended = _leasing.Ask<Done>(new LeasingActor.EndAll());
        var late = Renew("bob");

        await Assert.ThrowsAsync<TrackerStoppedException>(() => late.Completion.Task.InTime());
        var finalBatch = Assert.Single(await TakeSentAsync());
        Assert.Equal("alice", Assert.Single(finalBatch.Leases).Id.Key);
        Answer(finalBatch, TrackStatus.Untracked);
        await ended.InTime();
        Assert.Empty(await TakeSentAsync());
    }

    private async Task<int> AnswerAllAsync()
    {
        var leases = 0;
        while (await TakeSentAsync() is [var sent])
        {
            Assert.InRange(
                PresenceSerializer.Of((ExtendedActorSystem)Sys).ToBinary(new ClientEnvelope(sent)).Length,
                1,
                WireLimits.MessageBytesMax
            );
            leases += sent.Leases.Length;
            Answer(sent, [.. sent.Leases.Select(_ => TrackStatus.Tracked)]);
        }

        return leases;
    }

    private static LeaseCall.Renewal SingleRenewalIn(ClientMessage.ClientCalls sent) =>
        Assert.IsType<LeaseCall.Renewal>(Assert.Single(sent.Leases));

    private ClientCall.WriteLease Renew(string key, Meta? meta = null) => Tell(new LeaseCall.Renewal(IdOf(key), Lease, meta ?? Meta.Empty));

    private void Abandon(ClientCall.WriteLease call) => _leasing.Tell(new LeasingActor.Abandon(call));

    private ClientCall.WriteLease End(string key) => Tell(new LeaseCall.End(IdOf(key)));

    private ClientCall.WriteLease Tell(LeaseCall lease)
    {
        var call = new ClientCall.WriteLease(lease);
        _leasing.Tell(call);
        return call;
    }

    private void Answer(ClientMessage.ClientCalls sent, params TrackStatus[] results) =>
        _leasing.Tell(
            new ClientEnvelope(
                new ClientMessage.ClientResults(
                    sent.Token,
                    [.. results.Select(status => new ClientResult(new TrackResult(status, null)))],
                    []
                )
            )
        );

    private void Reject(ClientMessage.ClientCalls sent) =>
        _leasing.Tell(new ClientEnvelope(new ClientMessage.ClientResults(sent.Token, [new ClientResult(default, "no")], [])));

    private async Task<List<ClientMessage.ClientCalls>> TakeSentAsync()
    {
        // Wait until the actor has processed all earlier messages.
        await _leasing.Ask<ActorIdentity>(new Identify(null)).InTime();
        return [.. _cluster.Take<ClusterClient.Send>().Select(send => (ClientMessage.ClientCalls)((ClientEnvelope)send.Message).Message)];
    }

    private static PresenceId IdOf(string key) => new(Room, key, "lease:client");
}
