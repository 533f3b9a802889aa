using PresenceTracker.Clients;
using PresenceTracker.Tests.Library.Actors;

namespace PresenceTracker.Tests.Clients.Gateway;

/// <summary>
/// The actor that serves the subscriptions of a client outside the cluster. The test plays the client: it subscribes with <c>Follow</c>,
/// receives numbered <c>News</c>, and acknowledges them with <c>Heard</c>. The window limits unacknowledged messages.
/// </summary>
public sealed class ClientSessionActorTests() : VirtualTimeTest("presence.subscriber-queue = 4")
{
    private const int SessionId = 7;

    private static readonly Owner Backend = Owner.Lease(TimeSpan.FromHours(1));

    [Fact]
    public async Task A_client_that_does_not_acknowledge_gets_one_window_and_later_catches_up()
    {
        var (session, client) = StartSession();
        session.Tell(new ClientMessage.Follow(SessionId, 1, Room));
        var messages = await ReceiveAsync(client, atLeast: 1);
        Assert.Equal(NewsKind.EndOfState, Assert.Single(messages).Kind);

        const int changes = 200;
        for (var change = 0; change < changes; change++)
        {
            await Tracker.TrackAsync(Room, $"key-{change}", Backend);

            // Fills the window one change at a time, because changes are merged if the session falls behind.
            if (messages.Count < (int)ClientSessionActor.Window)
                messages.AddRange(await ReceiveAsync(client, atLeast: 1));
        }

        // A new subscription starts only after all earlier changes have been offered to the session.
        await using var barrier = await Tracker.SubscribeAsync(Room);
        session.Tell(new ClientMessage.Heard(SessionId, ClientSessionActor.Window));
        var view = TopicView.Empty(Room);
        while (view.MetaCount < changes)
        {
            messages.AddRange(await ReceiveAsync(client, atLeast: 1));
            view = messages.Aggregate(TopicView.Empty(Room), (seen, message) => seen.After(message.Events)!);
        }

        Assert.Equal(Enumerable.Range(1, messages.Count).Select(number => (ulong)number), messages.Select(message => message.Number));
        Assert.InRange(messages.Count, (int)ClientSessionActor.Window + 1, (int)ClientSessionActor.Window + 10);
    }

    [Fact]
    public async Task The_session_of_a_silent_client_stops()
    {
        var (session, client) = StartSession();
        var watcher = CreateTestProbe();
        watcher.Watch(session);
        session.Tell(new ClientMessage.Heard(SessionId, 0));
        Assert.Empty(Assert.Single(await ReceiveAsync(client, atLeast: 1)).Events);

        await session.Ask<ActorIdentity>(new Identify(null)).InTime();
        await AdvanceAsync(TimeSpan.FromSeconds(11));
        await watcher.ExpectTerminatedAsync(session, Expect.WaitTimeout);
    }

    [Fact]
    public async Task Only_subscriptions_over_the_limit_are_rejected()
    {
        var (session, client) = StartSession();
        for (var id = 1; id <= ClientSessionActor.SubscriptionsMax + 1; id++)
        {
            session.Tell(new ClientMessage.Follow(SessionId, (ulong)id, $"room:{id}"));
        }

        List<ClientMessage.News> messages = [];
        while (messages.Count <= ClientSessionActor.SubscriptionsMax)
        {
            messages.AddRange(await ReceiveAsync(client, atLeast: 1));
            session.Tell(new ClientMessage.Heard(SessionId, messages[^1].Number));
        }

        var refused = Assert.Single(messages, message => message.Refusal is not null);
        Assert.Equal(
            ((ulong)ClientSessionActor.SubscriptionsMax + 1, "more than 1000 topics for one client"),
            (refused.SubscriptionId, refused.Refusal)
        );
    }

    private (IActorRef Session, Recorder Client) StartSession()
    {
        var client = new Recorder(Sys, "client");
        return (Sys.ActorOf(Props.Create(() => new ClientSessionActor(Tracker, client, SessionId))), client);
    }

    private static async Task<List<ClientMessage.News>> ReceiveAsync(Recorder client, int atLeast)
    {
        List<ClientMessage.News> messages = [];
        await Expect.UntilAsync(
            () =>
            {
                messages.AddRange(client.Take<ClientEnvelope>().Select(envelope => (ClientMessage.News)envelope.Message));
                return messages.Count >= atLeast;
            },
            $"{atLeast} messages",
            () => $"{messages.Count}"
        );
        return messages;
    }
}
