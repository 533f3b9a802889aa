using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Sessions.Core;

namespace PresenceTracker.Blazor;

/// <summary>
/// Subscribes the in-process client of a Blazor page (<see cref="CircuitConnection"/>) to the messages of topics. The page's session keeps
/// each subscription in a slot. A listener gets its own slot, because the topic's slot holds the page's presence, which can outlive the
/// connection. A listener has a <c>Key</c> only if it is authorized by the page's join under that key. Thread-safe.
/// </summary>
internal sealed class CircuitListeners(CircuitPresence page, ClientSession session, IMessageSink sink, Action<string, Refusal> reportEnded)
{
    private static readonly Refusal Left = new(PresenceErrorCode.NotJoined, "The page has left the topic.");

    private readonly string _slotPrefix = $"{Guid.NewGuid():n}:";
    private volatile bool _isClosed;

    /// <summary>Ends the listeners that were allowed only because the page had joined the topic, or all if its key is banned.</summary>
    public static void OnLeft(ClientSession session, string topic, string key)
    {
        var ban = Bans.RefusalOf(session.Tracker, topic, key);
        session.Driver.Apply(core => core.Revoke(IsEnded, ban ?? Left));

        bool IsEnded(SubscriptionSpec spec) =>
            spec.Messages is not null && spec.Topic == topic && (spec.Key is not null || ban is not null);
    }

    /// <summary>Asks for permission to list the topic. If that is denied and the page has joined, asks as that key, like the hub.</summary>
    public async Task ListenAsync(string topic)
    {
        session.Tracker.Settings.CheckTopic(topic);
        Bans.Check(session.Tracker, topic, page.Find(topic)?.Key);
        try
        {
            await SubscribeAsync(topic, key: null);
        }
        catch (PresenceRefusedException) when (session.Driver.GrantOf(SlotId.OfTopic(topic))?.Spec.Key is { } key)
        {
            await SubscribeAsync(topic, key);
        }
    }

    public Task UnlistenAsync(string topic) => session.CallAsync(SlotOf(topic), new UnsubscribeCall());

    public Task CloseAsync()
    {
        _isClosed = true;
        var slots = session.Driver.Read(core => core.Slots.Keys.Where(IsOwn).ToList());
        return Task.WhenAll(slots.Select(slot => session.CallAsync(slot, new UnsubscribeCall())));

        bool IsOwn(SlotId slot) => slot.Kind == SlotKind.Reader && slot.Name.StartsWith(_slotPrefix, StringComparison.Ordinal);
    }

    private SlotId SlotOf(string topic) => new(SlotKind.Reader, _slotPrefix + topic);

    private async Task SubscribeAsync(string topic, string? key)
    {
        var spec = new SubscriptionSpec(topic)
        {
            Key = key,
            Messages = new FeedSource(
                (_, _) => Task.FromResult<ITopicFollower>(session.Registry.Messages.Add(topic, session.Outbox, session.HiddenKeys, sink))
            ),
            ReportEnded = reason =>
            {
                reportEnded(topic, reason);
                return Task.CompletedTask;
            },
        };
        var grant = (Grant)(await session.CallAsync(SlotOf(topic), new PageListenCall(spec, this)))!;
        await ((MessageListener)grant.Messages!).Ready;
    }

    private sealed record PageListenCall(SubscriptionSpec Spec, CircuitListeners Owner) : TopicCall
    {
        public override Change Plan(Slot slot)
        {
            if (Owner._isClosed)
                throw Refusal.ConnectionClosed.ToException();

            CheckTopicCount(slot, static other => other?.Messages is null ? 0 : 1);
            return new(Spec, Spec.Rights | Checks.Rate);
        }
    }
}
