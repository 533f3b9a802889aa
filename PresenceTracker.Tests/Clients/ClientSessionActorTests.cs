using PresenceTracker.Clients;
using PresenceTracker.Tests.Actors;

namespace PresenceTracker.Tests.Clients;

/// <summary>What a node tells a program outside the cluster, which is the test.</summary>
public sealed class ClientSessionActorTests() : VirtualTimeTest("presence.subscriber-queue = 4")
{
    private static readonly Owner Backend = Owner.Lease(TimeSpan.FromHours(1));

    [Fact]
    public async Task Who_does_not_say_what_it_has_heard_gets_a_window_and_then_one_diff_to_the_present_state()
    {
        var (session, client) = Begin();
        session.Tell(new ClientMessage.Follow(7, 1, Room));
        var news = await HearAsync(client, 1);
        Assert.Equal(NewsKind.EndOfState, Assert.Single(news).Kind);

        const int changes = 200;
        for (var change = 0; change < changes; change++)
        {
            await Tracker.TrackAsync(Room, $"key-{change}", Backend);

            // Fills the window one change at a time, because changes are merged if the session falls behind.
            if (news.Count < (int)ClientSessionActor.Window)
                news.AddRange(await HearAsync(client, 1));
        }

        // A new subscription starts only after all earlier changes have been offered to the session.
        await using var barrier = await Tracker.SubscribeAsync(Room);
        session.Tell(new ClientMessage.Heard(7, ClientSessionActor.Window));
        var view = TopicView.Empty(Room);
        while (view.MetaCount < changes)
        {
            news.AddRange(await HearAsync(client, 1));
            view = news.Aggregate(TopicView.Empty(Room), (seen, told) => seen.After(told.Events)!);
        }

        Assert.Equal(Enumerable.Range(1, news.Count).Select(number => (ulong)number), news.Select(told => told.Number));
        Assert.InRange(news.Count, (int)ClientSessionActor.Window + 1, (int)ClientSessionActor.Window + 10);
    }

    [Fact]
    public async Task A_client_that_is_silent_is_told_nothing_any_more()
    {
        var (session, client) = Begin();
        var watcher = CreateTestProbe();
        watcher.Watch(session);
        session.Tell(new ClientMessage.Heard(7, 0));
        Assert.Empty(Assert.Single(await HearAsync(client, 1)).Events);

        await session.Ask<ActorIdentity>(new Identify(null)).InTime();
        await AdvanceAsync(TimeSpan.FromSeconds(11));
        await watcher.ExpectTerminatedAsync(session, Expect.WaitTimeout);
    }

    [Fact]
    public async Task More_topics_than_a_client_may_follow_are_refused_and_the_others_go_on()
    {
        var (session, client) = Begin();
        for (var reading = 1; reading <= ClientSessionActor.SubscriptionsMax + 1; reading++)
        {
            session.Tell(new ClientMessage.Follow(7, (ulong)reading, $"room:{reading}"));
        }

        List<ClientMessage.News> news = [];
        while (news.Count <= ClientSessionActor.SubscriptionsMax)
        {
            news.AddRange(await HearAsync(client, 1));
            session.Tell(new ClientMessage.Heard(7, news[^1].Number));
        }

        var refused = Assert.Single(news, told => told.Refusal is not null);
        Assert.Equal(
            ((ulong)ClientSessionActor.SubscriptionsMax + 1, "more than 1000 topics for one client"),
            (refused.SubscriptionId, refused.Refusal)
        );
    }

    private (IActorRef Session, Recorder Client) Begin()
    {
        var client = new Recorder(Sys, "client");
        return (Sys.ActorOf(Props.Create(() => new ClientSessionActor(Tracker, client, 7))), client);
    }

    private static async Task<List<ClientMessage.News>> HearAsync(Recorder client, int atLeast)
    {
        List<ClientMessage.News> news = [];
        await Expect.UntilAsync(
            () =>
            {
                news.AddRange(client.Take<ClientEnvelope>().Select(envelope => (ClientMessage.News)envelope.Message));
                return news.Count >= atLeast;
            },
            $"{atLeast} news",
            () => $"{news.Count}"
        );
        return news;
    }
}
