using System.Text.Json;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The steps of a move, in order.</summary>
internal enum MoveStage
{
    None,

    /// <summary>An attempt has failed, and the old connection works as usual.</summary>
    BackingOff,

    /// <summary>The new connection is opening, and the old one works as usual.</summary>
    Connecting,

    /// <summary>No call starts, so that those on the old connection can complete.</summary>
    Pausing,

    /// <summary>Everything is subscribed on the new connection, while the old one still delivers messages.</summary>
    Restoring,

    /// <summary>The old connection delivers the last messages that the new one may have missed.</summary>
    Flushing,
}

/// <summary>
/// Moves the client when its node stops and sends <c>presence_move</c>: opens a second connection, subscribes there, and only then closes
/// the first, so that no presence or message is lost. The <see cref="Connector"/> owns the current connection, and the reconciler makes
/// the calls that subscribe on it. After <see cref="Switch"/> both connections receive messages (the overlap): the inbox holds back those
/// of the new one until the old one has delivered its last (the flush). A failure before the switch is retried. After it, the move ends
/// unflushed, and the inbox reports that messages may be lost (a gap). Used only within the <see cref="ClientLoop"/>.
/// </summary>
internal sealed class Mover
{
    // A stopping node closes the old connection 10 seconds after it has sent presence_move.
    private static readonly TimeSpan PauseTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RestoreTimeout = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(5);

    private readonly Reconciler _reconciler;
    private readonly HashSet<IHubTransport> _askedToMove = [];

    // The connection that is not the current one: the new one until Switch makes that current, and then the old one.
    private IHubTransport? _other;
    private Task<Exception?>? _nextClosed;
    private IDisposable? _timer;
    private bool _isFlushed;
    private bool _isSwitching; // Switch itself ends the old session, which must not end the move.
    private int _failures;

    public Mover(Reconciler reconciler)
    {
        _reconciler = reconciler;
        Connector.ForEachTransport(HandleEventsOf);
        Connector.AttemptStarting += _askedToMove.Clear;
        Connector.SessionEnded += () =>
        {
            if (!_isSwitching)
                Finish(isFlushed: false);
        };
    }

    public MoveStage Stage { get; private set; }

    /// <summary>The old connection, while restoring and flushing.</summary>
    public HubSession? Previous { get; private set; }

    /// <summary>Whether the application's messages must wait, because they could overtake those sent through the old node.</summary>
    public bool HoldsSends => Stage >= MoveStage.Pausing;

    private ClientLoop Loop => _reconciler.Loop;

    private Connector Connector => _reconciler.Connector;

    /// <summary>Takes the next step, if due. It runs after each change in the loop, so it posts an empty action to run again.</summary>
    /// <param name="isRestored">Whether no join or watch is due, and no previously active subscription awaits its data.</param>
    public void Advance(bool isRestored)
    {
        Action? step = Stage switch
        {
            MoveStage.None when Connector.Session is not null && _askedToMove.Contains(Connector.Transport) => Connect,
            // The access token was renewed after the new connection had opened with the old one.
            MoveStage.Pausing when _reconciler.Tokens.IsAttemptOutdated => AttemptAgain,
            MoveStage.Pausing when Connector.Session!.IsIdle => Switch,
            MoveStage.Restoring when isRestored => Flush,
            MoveStage.Flushing when _isFlushed && Previous!.IsIdle => () => Finish(isFlushed: true),
            _ => null,
        };
        if (step is null)
            return;

        step();
        Loop.Post(() => { });
    }

    /// <summary>Handles an event of the old connection: a message, or a notice that it no longer delivers all those of a topic.</summary>
    public void OnOtherEvent(IHubTransport source, string name, JsonElement[] arguments)
    {
        if (source != _other || name is not ("presence_message" or "presence_missed" or "presence_ended" or "presence_removed"))
            return;
        if (arguments[0].GetString() is not { } topic)
            return;

        if (name == "presence_message")
            _reconciler.Inbox.ReceiveFromPrevious(topic, arguments[1]);
        else
            _reconciler.Inbox.OnGapInPrevious(topic);

        // A moderator has removed the presence, and the join on the new connection must not undo that.
        if (name == "presence_removed")
            Loop.Post(() =>
                _reconciler.Topics.GetValueOrDefault(topic)?.OnPreviousRemoved(HubExceptionExtensions.FromNotice(arguments[1]))
            );
    }

    private void Enter(MoveStage stage, IDisposable? timer = null)
    {
        _timer?.Dispose();
        (Stage, _timer) = (stage, timer);
    }

    private void Connect()
    {
        Enter(MoveStage.Connecting);
        IHubTransport next;
        try
        {
            next = _other = Connector.CreateNextTransport();
        }
        catch (Exception failure)
        {
            // In Blazor, this runs the application's callback for the connection options.
            Fail(failure);
            return;
        }

        Connector.Open(next, (closed, error) => IfStillOther(next, () => OnOpened(next, closed, error)), CancellationToken.None);
    }

    private void OnOpened(IHubTransport next, Task<Exception?>? closed, Exception? error)
    {
        if (closed is null)
        {
            Fail(error);
            return;
        }

        _nextClosed = closed;
        Loop.When(closed, _ => IfStillOther(next, OnOtherClosed));
        HubSession.Check(Loop, next, mayBeBusy: true, failure => IfStillOther(next, failure is null ? Pause : () => Fail(failure)));

        // Past Pausing, _other is this connection only if a later move is leaving it. That move ends by itself, when its flush fails.
        void OnOtherClosed()
        {
            if (Stage <= MoveStage.Pausing)
                Fail(closed.Result);
        }
    }

    private void Pause() => Enter(MoveStage.Pausing, Loop.After(PauseTimeout, AttemptAgain));

    private void Switch()
    {
        Enter(MoveStage.Restoring, Loop.After(RestoreTimeout, Flush));
        _reconciler.Inbox.BeginOverlap();
        (Previous, _isFlushed) = (new HubSession(Loop, Connector.Transport, drop: _ => Finish(isFlushed: false)), false);
        var next = _other!;
        (_other, _isSwitching, _failures) = (Connector.Transport, true, 0);
        Connector.SwitchTo(next, _nextClosed!);
        _isSwitching = false;
        Loop.Events.Log(ClientLog.Moved);
    }

    private void Flush()
    {
        Enter(MoveStage.Flushing, Loop.After(FlushTimeout, () => Finish(isFlushed: false)));
        foreach (var topic in _reconciler.Topics.Values)
            topic.MarkGapUnlessListening();

        // Success is reported by the presence_flushed event, because the reply can overtake the messages.
        Previous!.Invoke("FlushPresenceMessages", [], accepted: _ => { }, rejected: _ => Finish(isFlushed: false));
    }

    private void AttemptAgain() => Fail(error: null);

    private void Fail(Exception? error)
    {
        Loop.Events.Log(logger => logger.MoveFailed(error));
        Finish(isFlushed: false);
    }

    private void Finish(bool isFlushed)
    {
        Previous?.End(cause: null);
        Previous = null;
        if (_other is { } other)
        {
            _other = null;
            _askedToMove.Remove(other);
            Loop.When(other.DisposeAsync().AsTask(), _ => { });
        }

        Enter(MoveStage.None);
        if (Connector.Session is not null && _askedToMove.Contains(Connector.Transport))
        {
            var delay = Loop.Backoff(Math.Min(_failures++, RetryDelay.QuickAttemptMax));
            Enter(MoveStage.BackingOff, Loop.After(delay, () => Enter(MoveStage.None)));
        }

        _reconciler.Inbox.EndOverlap(isFlushed);
    }

    private void IfStillOther(IHubTransport transport, Action action)
    {
        if (transport == _other)
            action();
    }

    private void HandleEventsOf(IHubTransport transport)
    {
        if (transport.CreateNext is null)
            return;

        transport.On("presence_move", 0, _ => Loop.Post(() => _askedToMove.Add(transport)));
        transport.On("presence_flushed", 0, _ => Loop.Post(() => _isFlushed |= transport == _other));
    }
}
