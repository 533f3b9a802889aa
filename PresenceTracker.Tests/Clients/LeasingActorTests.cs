using Akka;
using Akka.Cluster.Tools.Client;
using PresenceTracker.Clients;
using PresenceTracker.Tests.Actors;
using PresenceTracker.Tests.Wire;

namespace PresenceTracker.Tests.Clients;

/// <summary>When a program outside the cluster says what about its leases; the test is the cluster.</summary>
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
    public async Task What_is_not_answered_is_said_again_and_what_comes_meanwhile_waits_for_the_answer()
    {
        var first = Renew("alice");
        var said = Assert.Single(await SaidAsync());
        var second = Renew("bob");
        var third = End("alice");
        Assert.Empty(await SaidAsync());

        await AdvanceAsync(TimeSpan.FromSeconds(2.5));
        Assert.Same(said, Assert.Single(await SaidAsync()));
        Answer(said, TrackStatus.Tracked);
        Assert.Equal(TrackStatus.Tracked, (await first.Completion.Task.InTime()).Status);

        // A late answer to what was said twice.
        Answer(said, TrackStatus.Unchanged);
        var next = Assert.Single(await SaidAsync());
        Assert.Equal(["bob", "alice"], next.Leases.Select(call => call.Id.Key));
        Answer(next, TrackStatus.Tracked, TrackStatus.Untracked);
        Assert.Equal(TrackStatus.Tracked, (await second.Completion.Task.InTime()).Status);
        Assert.Equal(TrackStatus.Untracked, (await third.Completion.Task.InTime()).Status);
    }

    [Fact]
    public async Task The_log_says_that_nobody_answers()
    {
        using var log = new WarningLog(Sys);
        Renew("alice");

        for (var second = 0; second < 15; second++)
        {
            await SaidAsync();
            await AdvanceAsync(TimeSpan.FromSeconds(1));
        }

        await log.SaidAsync("No gateway is responding: no contact point is up, or none has presence.cluster.gateway = on");
    }

    [Fact]
    public async Task Leases_are_renewed_three_times_in_their_duration_until_they_are_ended_or_refused()
    {
        Renew("alice");
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Tracked);
        for (var renewals = 0; renewals < 3; renewals++)
        {
            await AdvanceAsync(TimeSpan.FromSeconds(9.5));
            Assert.Empty(await SaidAsync());
            await AdvanceAsync(TimeSpan.FromSeconds(0.5));
            var renewal = Assert.Single(await SaidAsync());
            Assert.Equal(Lease, Assert.Single(renewal.Leases).Duration);
            Answer(renewal, TrackStatus.Unchanged);
        }

        End("alice");
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Untracked);
        var refused = Renew("bob");
        Refuse(Assert.Single(await SaidAsync()));
        await Assert.ThrowsAsync<RefusedByClusterException>(() => refused.Completion.Task.InTime());

        await AdvanceAsync(Lease);
        Assert.Empty(await SaidAsync());
    }

    [Fact]
    public async Task After_a_refused_update_the_presence_is_renewed_as_it_was_unless_another_update_was_taken()
    {
        var (first, refused, last) = (Metas.From(new { n = 1 }), Metas.From(new { n = 2 }), Metas.From(new { n = 3 }));
        Renew("alice", first);
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Tracked);
        Renew("alice", refused);
        Refuse(Assert.Single(await SaidAsync()));
        await AdvanceAsync(Lease / 3);
        var renewal = Assert.Single(await SaidAsync());
        Assert.Equal(first, Assert.Single(renewal.Leases).Meta);
        Answer(renewal, TrackStatus.Unchanged);

        Renew("alice", refused);
        Renew("alice", last);
        Refuse(Assert.Single(await SaidAsync()));
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Updated);
        await AdvanceAsync(Lease / 3);
        Assert.Equal(last, Assert.Single(Assert.Single(await SaidAsync()).Leases).Meta);
    }

    [Fact]
    public async Task What_its_only_caller_has_given_up_is_not_said_or_is_ended_once_it_is_answered()
    {
        var said = Renew("alice");
        var unsaid = Renew("bob");
        Abandon(said);
        Abandon(unsaid);
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Tracked);
        var end = Assert.Single(await SaidAsync());
        Assert.Equal(("alice", true), (Assert.Single(end.Leases).Id.Key, end.Leases[0].IsEnd));
        Answer(end, TrackStatus.Untracked);

        // The token was cancelled while the answer came.
        var answered = Renew("cleo");
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Tracked);
        Abandon(answered);
        end = Assert.Single(await SaidAsync());
        Assert.Equal(("cleo", true), (Assert.Single(end.Leases).Id.Key, end.Leases[0].IsEnd));
        Answer(end, TrackStatus.Untracked);

        await AdvanceAsync(Lease);
        Assert.Empty(await SaidAsync());
    }

    [Fact]
    public async Task What_another_caller_wants_or_has_is_kept_when_one_gives_up()
    {
        var first = Renew("alice");
        var second = Renew("alice");
        Abandon(first);
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Tracked);
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Unchanged);
        Assert.Equal(TrackStatus.Unchanged, (await second.Completion.Task.InTime()).Status);

        var third = Renew("alice");
        Abandon(third);
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Unchanged);
        Assert.Empty(await SaidAsync());

        await AdvanceAsync(Lease / 3);
        Assert.False(Assert.Single(Assert.Single(await SaidAsync()).Leases).IsEnd);
    }

    [Fact]
    public async Task Who_is_banned_is_back_after_the_ban_and_the_log_says_why()
    {
        using var log = new WarningLog(Sys);
        Renew("alice");
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Tracked);
        await AdvanceAsync(Lease / 3);

        Refuse(Assert.Single(await SaidAsync()));

        await log.SaidAsync($"Failed to renew the lease of alice in {Room}: no");
        await AdvanceAsync(Lease / 3);
        Assert.False(Assert.Single(Assert.Single(await SaidAsync()).Leases).IsEnd);
    }

    /// <summary>A node that was full has room a moment later.</summary>
    [Fact]
    public async Task What_is_taken_after_a_refusal_of_the_same_is_renewed()
    {
        Renew("alice");
        Renew("alice");
        Refuse(Assert.Single(await SaidAsync()));
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Tracked);

        await AdvanceAsync(Lease / 3);
        Assert.Single(Assert.Single(await SaidAsync()).Leases);
    }

    /// <summary>The one that was refused wants it no more than the one that has given up.</summary>
    [Fact]
    public async Task What_one_caller_was_refused_and_the_other_has_given_up_is_forgotten()
    {
        Renew("alice", Metas.From(new { n = 1 }));
        var second = Renew("alice", Metas.From(new { n = 2 }));
        Abandon(second);
        Refuse(Assert.Single(await SaidAsync()));

        await AdvanceAsync(Lease);
        Assert.Empty(await SaidAsync());
    }

    [Fact]
    public async Task All_leases_are_ended_in_messages_that_fit_and_more_calls_than_may_wait_are_refused()
    {
        var calls = Enumerable.Range(0, LeasingActor.WaitingMax + 2).Select(number => Renew($"key-{number}")).ToList();
        var refused = await Assert.ThrowsAsync<LimitExceededException>(() => calls[^1].Completion.Task.InTime());
        Assert.True(refused.IsTemporary);
        var renewed = await AnswerAllAsync();
        Assert.Equal(LeasingActor.WaitingMax + 1, renewed);

        var ended = _leasing.Ask<Done>(new LeasingActor.EndAll());
        Assert.Equal(renewed, await AnswerAllAsync());
        await ended.InTime();
    }

    [Fact]
    public async Task Calls_that_come_after_the_goodbye_has_begun_fail_so_that_nothing_outlives_the_program()
    {
        Renew("alice");
        Answer(Assert.Single(await SaidAsync()), TrackStatus.Tracked);

        var ended = _leasing.Ask<Done>(new LeasingActor.EndAll());
        var late = Renew("bob");

        await Assert.ThrowsAsync<TrackerStoppedException>(() => late.Completion.Task.InTime());
        var goodbye = Assert.Single(await SaidAsync());
        Assert.Equal("alice", Assert.Single(goodbye.Leases).Id.Key);
        Answer(goodbye, TrackStatus.Untracked);
        await ended.InTime();
        Assert.Empty(await SaidAsync());
    }

    private async Task<int> AnswerAllAsync()
    {
        var leases = 0;
        while (await SaidAsync() is [var said])
        {
            Assert.InRange(
                PresenceSerializer.Of((ExtendedActorSystem)Sys).ToBinary(new ClientEnvelope(said)).Length,
                1,
                WireLimits.MessageBytesMax
            );
            leases += said.Leases.Length;
            Answer(said, [.. said.Leases.Select(_ => TrackStatus.Tracked)]);
        }

        return leases;
    }

    private ClientCall.WriteLease Renew(string key, Meta? meta = null) => Tell(LeaseCall.Renewal(IdOf(key), Lease, meta ?? Meta.Empty));

    private void Abandon(ClientCall.WriteLease call) => _leasing.Tell(new LeasingActor.Abandon(call));

    private ClientCall.WriteLease End(string key) => Tell(LeaseCall.End(IdOf(key)));

    private ClientCall.WriteLease Tell(LeaseCall lease)
    {
        var call = new ClientCall.WriteLease(lease);
        _leasing.Tell(call);
        return call;
    }

    private void Answer(ClientMessage.ClientCalls said, params TrackStatus[] results) =>
        _leasing.Tell(
            new ClientEnvelope(
                new ClientMessage.ClientResults(
                    said.Token,
                    [.. results.Select(status => new ClientResult(new TrackResult(status, null)))],
                    []
                )
            )
        );

    private void Refuse(ClientMessage.ClientCalls said) =>
        _leasing.Tell(new ClientEnvelope(new ClientMessage.ClientResults(said.Token, [new ClientResult(default, "no")], [])));

    private async Task<List<ClientMessage.ClientCalls>> SaidAsync()
    {
        // Answered behind all that it was told.
        await _leasing.Ask<ActorIdentity>(new Identify(null)).InTime();
        return [.. _cluster.Take<ClusterClient.Send>().Select(send => (ClientMessage.ClientCalls)((ClientEnvelope)send.Message).Message)];
    }

    private static PresenceId IdOf(string key) => new(Room, key, "lease:client");
}
