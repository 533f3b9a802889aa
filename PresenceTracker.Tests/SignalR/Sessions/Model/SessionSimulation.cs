using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions.Core;

namespace PresenceTracker.Tests.SignalR.Sessions.Model;

/// <summary>One seeded history of a session: calls, late and failing answers, tokens, bans, kicks and disconnects, in any order.</summary>
internal sealed class SessionSimulation
{
    private static readonly Refusal Kicked = new(PresenceErrorCode.Disconnected, "Kicked.");

    private static readonly string[] Keys = [.. Enumerable.Range(0, 6).Select(number => $"k{number}")];

    private readonly SessionWorld _world = new();
    private readonly Random _random;
    private readonly SimulatedDriver _driver;
    private readonly string[] _topics;
    private readonly bool _isSocket;

    private SessionSimulation(int seed)
    {
        _random = new Random(seed);
        _driver = new SimulatedDriver(_world, _random) { FailureRate = Pick(0, 0.02, 0.2) };
        _topics = [.. Enumerable.Range(0, Pick(1, 2, 2, 3, 24)).Select(number => $"t{number}")];
        _isSocket = Pick(false, false, true);
        _world.Shedding = new(TimeSpan.FromSeconds(seed % 4 == 0 ? 2 : 0), DateTimeOffset.UnixEpoch);
    }

    /// <returns>The rule that was broken, followed by the history; null if all rules held.</returns>
    public static string? FindViolation(int seed)
    {
        var simulation = new SessionSimulation(seed);
        try
        {
            simulation.Run();
            return null;
        }
        catch (Exception violation)
        {
            var steps =
                from step in simulation._driver.Trace.TakeLast(40)
                select $"{step.Input} {step.Cause?.Name} -> {string.Join(' ', step.Effects.Select(effect => effect.GetType().Name))}";
            return $"{violation.Message}\n{string.Join('\n', steps)}\n{violation.StackTrace}";
        }
    }

    private void Run()
    {
        Notify(core => core.Identify("ann"));
        foreach (var topic in _topics)
            Call(SlotId.OfTopic(topic), Join(topic, "ann", FeedKind.Members));
        var (completions, changes) = (Pick(10, 20, 40), Pick(1, 3));
        for (var step = _random.Next(20, 300); step > 0; step--)
        {
            _world.Now += TimeSpan.FromMilliseconds(Pick(0, 0, 0, 0, 1, 1, 10, 100, _random.Next(20) == 0 ? 11_000 : 0));
            if (_random.Next(4 + changes + completions) is var draw && draw < 4)
                CallAtRandom(Pick(_topics));
            else if (draw < 4 + changes)
                ChangeWorld(Pick(_topics));
            else
                _driver.TryCompleteOne(_ => true);
        }

        // The faults stop, except that everything about one topic hangs.
        _driver.FailureRate = 0;
        var hanging = SlotId.OfTopic(_topics[0]);
        CompleteAll(effect =>
            (
                ((effect as SessionEffect.Authorize)?.Attempt ?? (effect as SessionEffect.Prepare)?.Attempt)?.Slot
                ?? (effect as SessionEffect.Cleanup)?.Slot
            )?.Id != hanging
        );
        _driver.Checker.CheckRepliesExcept(hanging);
        CompleteAll(_ => true);

        // A ban ends without a notification.
        _world.Banned.Clear();
        CompleteAll(_ => true);
        _driver.Checker.CheckIdle(_driver.Core);
        _driver.Checker.OnCloseRequested();
        _driver.Apply(core => core.Disconnect());
        CompleteAll(_ => true);
        _driver.Checker.CheckDisconnected();
    }

    // While there are bans, the session polls them forever.
    private void CompleteAll(Func<SessionEffect?, bool> isEligible)
    {
        for (
            var steps = 0;
            _driver.TryCompleteOne(effect => isEligible(effect) && (effect is not SessionEffect.StartTimer || _world.Banned.Count == 0));
            steps++
        )
            SessionChecker.Require(steps < 10_000, "The session never becomes idle");
    }

    private void CallAtRandom(string topic)
    {
        var (slot, view) = (SlotId.OfTopic(topic), new SlotId(SlotKind.View, Pick("v0", "v1")));
        switch (_random.Next(14))
        {
            case 0 or 1 or 2:
                Call(slot, Join(topic, Pick("ann", "ann", "ann", "nickname", null), Pick(FeedKind.Members, FeedKind.Count, FeedKind.None)));
                break;
            case 3 or 4:
                for (var updates = Pick(1, 1, 2, 14); updates > 0; updates--)
                    Call(slot, new UpdateCall(NewMeta()) { Origin = Pick(CallOrigin.Client, CallOrigin.Application) });
                break;
            case 5:
                Call(slot, new LeaveCall { Origin = Pick(CallOrigin.Client, CallOrigin.Application) });
                break;
            case 6 or 7 when _isSocket:
                Call(slot, Pick<SessionCall>(new TrackCall("ann", NewMeta(), new FeedSource()), new UntrackCall()));
                break;
            case 6:
                Call(slot, Pick<SessionCall>(new ListenCall(new FeedSource()), new UnlistenCall()));
                break;
            case 7:
                Call(slot, Join(topic, "ann", feed: null) with { Origin = CallOrigin.ServerTracking });
                break;
            case 8:
                Call(slot, new RequestCall(topic, (_, _) => throw new NotSupportedException(), Reads: Pick(true, false)));
                break;
            case 9:
                Call(view, new SubscribeCall(new(topic) { List = new FeedSource() }));
                break;
            case 10:
                Call(
                    view,
                    new SubscribeCall(
                        new(Topic: null)
                        {
                            List = new FeedSource { Topics = _topics, Query = ViewQuery.ForCounts(_topics) },
                        }
                    )
                );
                break;
            case 11:
                Call(view, new SubscribeCall(new(topic) { List = WatchKeys(topic) }));
                break;
            case 12:
                Call(new(SlotKind.Friends), new SubscribeCall(new(Topic: null) { List = WatchKeys(topic) }));
                break;
            default:
                Call(view, new UnsubscribeCall());
                break;
        }
    }

    private void ChangeWorld(string topic)
    {
        switch (_random.Next(14))
        {
            case 0 or 1:
                _ = _world.Forbidden.Remove(topic) || _world.Forbidden.TryAdd(topic, _world.Now);
                break;
            case 2 or 3:
                _world.IsInvisible = !_world.IsInvisible;
                break;
            case 4:
                _world.Blocked.SymmetricExceptWith([Pick("bob", "cat")]);
                break;
            case 5:
                _world.RejectedMeta = _random.Next(8);
                break;
            case 6:
                _world.Token++;
                Notify(core => core.Identify("ann"));
                return;
            case 7:
                // The node knows a ban before it notifies the session.
                if (!_world.Banned.Remove(topic) && _world.Banned.Add(topic))
                    _driver.Later(() => Notify(core => core.RaiseEpoch()));
                return;
            case 8 when _world.Presences.Remove((topic, "ann")):
                RemovePresence(SlotId.OfTopic(topic));
                return;
            case 9:
                _ = Pick(true, false) ? _driver.Apply(core => core.SetConnected(false)) : _driver.Apply(core => core.SetConnected(true));
                return;
            case 10 when _random.Next(4) == 0:
                _driver.Checker.OnCloseRequested();
                _ = Pick(true, false) ? _driver.Apply(core => core.Close(Kicked)) : _driver.Apply(core => core.Disconnect());
                return;
            case 11 or 12:
                _world.Strangers.SymmetricExceptWith([Pick(Keys)]);
                break;
        }

        Notify(core => core.RaiseEpoch());
    }

    /// <summary>The application has untracked the presence, or a moderator has removed it.</summary>
    private void RemovePresence(SlotId slot)
    {
        _driver.Apply(core => core.Call(slot, new NoteUntrackedCall()), slot);
        if (Pick(true, false))
            return;

        _driver.Apply(core => core.Revoke(spec => spec.Topic == slot.Name && spec.Key == "ann", Kicked), slot);
        _driver.Checker.CheckMuted(feed => feed.Slot == slot);
    }

    private void Notify(Action<SessionCore> input)
    {
        _world.Version++;
        _driver.Apply(input, name: $"Access changed (token {_world.Token})");
        _driver.Checker.CheckAfterAccessChange();
        if (Pick(true, false))
        {
            _driver.Checker.OnAwaitSettled();
            _driver.Apply(core => core.AwaitSettled(new()));
        }
    }

    private JoinCall Join(string topic, string? key, FeedKind? feed) =>
        new(topic, key, NewMeta(), feed)
        {
            Channel = _isSocket ? new FeedSource() : null,
            KeepsPresence = key is null && feed == FeedKind.Count,
            List = feed == FeedKind.None ? null : new FeedSource(),
        };

    private void Call(SlotId slot, SessionCall call)
    {
        call.ReplyTo = new ModelCall(slot, call);
        _driver.Checker.OnCalled((ModelCall)call.ReplyTo);
        _driver.Apply(core => core.Call(slot, call), slot, name: call.GetType().Name);
    }

    private FeedSource WatchKeys(string topic) => new() { Query = ViewQuery.ForKeys(topic, Keys.Where(_ => _random.Next(4) > 0)) };

    private Meta NewMeta() => SessionWorld.MetaOf(_random.Next(4));

    private T Pick<T>(params ReadOnlySpan<T> choices) => choices[_random.Next(choices.Length)];
}
