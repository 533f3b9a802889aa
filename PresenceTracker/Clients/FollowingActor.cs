using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Subscriptions;
using PresenceTracker.Wire;

namespace PresenceTracker.Clients;

/// <summary>
/// Follows topics from outside the cluster, and is to the readers of its program what shard and publisher are to those of a node. When a
/// number is missing or the gateway is silent it begins another session, maybe at another node, in which each topic starts from its state:
/// readers get one diff from what they have to that.
/// </summary>
internal sealed class FollowingActor : ReceiveActor, IWithTimers
{
    // Half of what a gateway sends without hearing from its client.
    private const ulong UnheardMax = ClientSessionActor.Window / 2;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    // By then the cluster client has noticed that its contact is gone.
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(5);

    private readonly ILogger _log = Context.GetLogger().AsLogger();
    private readonly Dictionary<string, FollowedTopic> _topics = new(StringComparer.Ordinal);
    private readonly Dictionary<ulong, FollowedTopic> _readings = [];
    private readonly IActorRef _cluster;
    private readonly SharedToken? _token;
    private ulong _session;
    private ulong _lastReading;
    private ulong _heard;
    private ulong _told;
    private TimeSpan _heardAt;

    /// <param name="cluster">The cluster client.</param>
    public FollowingActor(IActorRef cluster, SharedToken? token)
    {
        (_cluster, _token) = (cluster, token);
        Receive<SubscribeCall>(subscribe => Begin(subscribe.Subscription));
        Receive<PublisherMessages.Unsubscribe>(unsubscribe => End(unsubscribe.Subscription));
        Receive<ClientEnvelope>(envelope => Hear((ClientMessage.News)envelope.Message));
        Receive<Look>(_ => LookAfter());
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("look", new Look(), Tick);

    private static TimeSpan Now() => Context.System.Scheduler.MonotonicClock;

    private void Begin(Subscription subscription)
    {
        if (subscription.IsDisposed)
        {
            return;
        }

        if (!_topics.TryGetValue(subscription.Topic, out var topic))
        {
            _topics[subscription.Topic] = topic = new FollowedTopic(subscription.Topic);
            if (_readings.Count == 0)
            {
                BeginSession();
            }
            else
            {
                Begin(topic);
                SayFollow(topic);
            }
        }

        topic.Readers.Add(subscription);
        if (topic.View is { } view)
        {
            subscription.Begin(view);
        }
    }

    private void End(Subscription subscription)
    {
        if (_topics.TryGetValue(subscription.Topic, out var topic))
        {
            topic.Readers.Remove(subscription);
            if (topic.Readers.Count == 0)
            {
                Forget(topic);
                Say(new ClientMessage.Unfollow(_session, topic.Reading));
            }
        }
    }

    private void BeginSession()
    {
        var isAnswered = _heard > 0;
        _session = (ulong)Random.Shared.NextInt64();
        _heard = _told = 0;
        _heardAt = Now();
        _readings.Clear();
        foreach (var topic in _topics.Values)
        {
            Begin(topic);
        }

        AskForStates(isAnswered);
    }

    private void Begin(FollowedTopic topic)
    {
        topic.Begin(++_lastReading);
        _readings[topic.Reading] = topic;
    }

    /// <summary>
    /// Says again which topics are followed: it may be lost with a connection while the news of other topics go on. To be asked twice
    /// changes nothing.
    /// </summary>
    /// <param name="isAnswered">
    /// If not, one topic is enough to find out when a node answers: the cluster client logs each message that it cannot send.
    /// </param>
    private void AskForStates(bool isAnswered)
    {
        foreach (var topic in _topics.Values.Where(topic => topic.IsStateAwaited).Take(isAnswered ? int.MaxValue : 1))
        {
            SayFollow(topic);
        }
    }

    private void SayFollow(FollowedTopic topic) => Say(new ClientMessage.Follow(_session, topic.Reading, topic.Topic));

    private void Forget(FollowedTopic topic)
    {
        _topics.Remove(topic.Topic);
        _readings.Remove(topic.Reading);
    }

    private void LookAfter()
    {
        if (_readings.Count == 0)
        {
            return;
        }

        if (Now() - _heardAt > SilenceMax)
        {
            _log.GatewayResubscribing(_topics.Count);
            BeginSession();
        }
        else
        {
            SayHeard();
            AskForStates(isAnswered: _heard > 0);
        }
    }

    private void Hear(ClientMessage.News news)
    {
        if (news.Session != _session)
        {
            return;
        }

        _heardAt = Now();
        if (news.Number != _heard + 1 || (_readings.TryGetValue(news.Reading, out var topic) && !Apply(topic, news)))
        {
            _log.GatewayUpdateLost(_topics.Count);
            BeginSession();
            return;
        }

        _heard = news.Number;
        if (_heard - _told >= UnheardMax)
        {
            SayHeard();
        }
    }

    /// <returns>Whether it fits what was heard before.</returns>
    private bool Apply(FollowedTopic topic, ClientMessage.News news)
    {
        if (news.Refusal is not { } refusal)
        {
            return topic.Apply(news.Kind, news.Events);
        }

        Forget(topic);
        topic.Readers.ForEach(reader => reader.Fail(new RefusedByClusterException(refusal)));
        return true;
    }

    private void SayHeard()
    {
        _told = _heard;
        Say(new ClientMessage.Heard(_session, _heard));
    }

    private void Say(ClientMessage message) => _cluster.Tell(ClientGatewayActor.From(message, _token));

    private sealed record Look;
}
