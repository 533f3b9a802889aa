using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.SignalR.Socket;

/// <summary>Serves one client of Phoenix Channels or Supabase Realtime: turns its frames into session calls, and sends replies.</summary>
/// <remarks>
/// A channel is a topic that the client has joined. Its room is the topic's name in the tracker, and its feed pushes the room's changes.
/// Frames are handled one at a time, which applies backpressure to the client. While the session waits for the authorizer or for a limit,
/// this class reads ahead, and keeps the order only within each topic.
/// </remarks>
internal sealed partial class SocketSession : IPresenceClient
{
    // Heartbeats wait behind the client's backlog, and phoenix.js closes the socket if one has no reply for 30 s.
    private const int PacedSecondsMax = 10;

    private const string Join = "phx_join";
    private const string Leave = "phx_leave";

    // The memory of frames that were read ahead. With the overhead of each frame, it holds a join for each of 100 topics.
    private const int ReadAheadBytesMax = 128 * 1024;
    private const int FrameOverheadBytes = 512;

    private readonly SocketConnection _connection;
    private readonly SocketUser _user;
    private readonly ConnectionPresences _presences;
    private readonly FeedMetrics _metrics;
    private readonly Tracker _tracker;
    private readonly ILogger<SocketSession> _logger;

    // By the client's name for the topic. Read by the feeds too. Small, because most connections join few topics.
    private readonly ConcurrentDictionary<string, SocketChannel> _channels = new(concurrencyLevel: 1, capacity: 3, StringComparer.Ordinal);

    // The most recently joined channel. Most clients have only one, so this saves a dictionary lookup per message.
    private SocketChannel? _latest;
    private readonly Lock _gate = new();
    private Task _closing = Task.CompletedTask;

    // The leaves and untracks in progress. A later frame that hits a limit waits for them, and is retried.
    private Task _leaving = Task.CompletedTask;
    private readonly TopicQueues _frames = new();
    private int _readAheadBytes;
    private volatile Refusal? _closeReason;

    // Whether the client may rejoin its channels after the server has closed the session, which sets _closeReason.
    private volatile bool _mayRejoin;
    private bool _isEnded;

    public SocketSession(
        SocketConnection connection,
        SocketUser user,
        SessionRegistry sessions,
        TopicFeeds feeds,
        AccessPolicy policy,
        ILogger<SocketSession> logger,
        CancellationToken aborted
    )
    {
        (_connection, _user, _metrics, _tracker, _logger, Aborted) = (connection, user, feeds.Metrics, sessions.Tracker, logger, aborted);
        _presences = new ConnectionPresences(sessions, feeds, policy, this);
        connection.Outbox = Session.Outbox;
        connection.Pacer = Session.Pacer;
    }

    public ClientSession Session => _presences.Session;

    public ClientKind Kind => _connection.IsPolling ? ClientKind.LongPoll : ClientKind.Socket;

    public PresenceCaller Caller => _user.Caller;

    public Credentials Credentials => _user.Credentials;

    public CancellationToken Aborted { get; }

    private FeedFormat Format => _connection.Version == SocketVersion.V1 ? FeedFormat.SocketV1 : FeedFormat.SocketV2;

    /// <summary>Serves the connection until it ends, or the node stops.</summary>
    /// <param name="aborted">Cancelled when the connection has broken.</param>
    public static async Task RunAsync(IServiceProvider services, SocketConnection connection, SocketUser user, CancellationToken aborted)
    {
        var session = ActivatorUtilities.CreateInstance<SocketSession>(services, connection, user, aborted);
        var gate = services.GetRequiredService<ConnectionGate>();
        using var memory = gate.CountMemory();
        using var live = gate.Open(session.Stop);
        live.Session = () => session.Session;
        await session.RunAsync().ConfigureAwait(false);
    }

    /// <summary>Handles frames until the connection ends, and then starts the leave grace of its presences.</summary>
    public async Task RunAsync()
    {
        try
        {
            Session.Start();
            while (await _connection.ReceiveAsync().ConfigureAwait(false) is { } frame)
            {
                Session.Pacer.OnCall();
                await DispatchAsync(frame).ConfigureAwait(false);
                if (Session.Pacer.BehindFor.TotalSeconds < PacedSecondsMax)
                    await Session.Pacer.PauseIfDueAsync().ConfigureAwait(false);

                // The state machine would keep the parsed frame alive until the next one arrives.
                frame = default;
            }
        }
        finally
        {
            // A message or a leave still takes effect if the client has closed the connection right after it.
            if (_frames.WhenAll() is { IsCompleted: false } pending)
            {
                Session.SetConnected(false);
                await pending.ConfigureAwait(false);
            }

            lock (_gate)
            {
                _isEnded = true;
            }

            await Task.WhenAll(_presences.CloseAsync(), _closing).ConfigureAwait(false);
        }
    }

    /// <summary>Closes the connection during shutdown, so that the client reconnects to another node.</summary>
    public void Stop() => Close("The server is stopping. Connect again.");

    public TimeSpan Silence => _connection.Silence;

    public void Abort()
    {
        // During shutdown, the tracker can stop and end the feeds before this session is closed.
        if (_tracker.Stopped.IsCompleted)
            Stop();
        else
            Close("The server can no longer send presence changes. Connect again.");
    }

    public ValueTask SendAsync(FeedMessage message) =>
        _closeReason is null && ChannelOf(message.Topic!) is { } channel
            ? new ValueTask(_connection.SendAsync(message.Encoded(Format, EncodePush), channel.PushPrefix))
            : default;

    /// <summary>Encodes the part of a push that is the same for all channels.</summary>
    private static byte[] EncodePush(FeedMessage message, FeedFormat format)
    {
        var version = format == FeedFormat.SocketV1 ? SocketVersion.V1 : SocketVersion.V2;
        return SocketFrames.PushSuffix(version, message.Name, message.EscapedPayload.Utf8);
    }

    // A Supabase channel that changes between public and private keeps its name, and the feed of its former room ends a little later.
    private SocketChannel? ChannelOf(string room)
    {
        var channel = Volatile.Read(ref _latest);
        if (channel?.Room != room)
            channel = _channels.GetValueOrDefault(SocketJoin.TopicOf(room));
        return channel?.Room == room ? channel : null;
    }

    private void Close(string reason)
    {
        lock (_gate)
        {
            if (!_isEnded)
            {
                _closing = Task.WhenAll(_closing, _connection.CloseAsync(SocketConnection.ServiceRestart, reason));
            }
        }
    }

    // Queues the frame by topic. Completes when it is handled or, if there is room to read ahead, once the session waits (see remarks).
    private async Task DispatchAsync(SocketFrame frame)
    {
        if (frame.IsUnreadable)
        {
            _metrics.Ignored();
            return;
        }

        if (frame is { Topic: "phoenix", Event: "heartbeat" })
        {
            // Reply even without a ref, because some clients disconnect from a silent server.
            await _connection.SendOkAsync(frame).ConfigureAwait(false);
            return;
        }

        if (_user.Activity is { } activity && frame.IsUserSend)
            activity.NoteSend();

        var trace = CallbackTraces.Start("presence.socket_frame");

        // Apply Supabase access tokens in order of arrival, before queuing by topic. WhenAny leaves a failure for AnswerAsync to report.
        var signIn =
            _closeReason is null && MayHaveToken(frame) ? (await Task.WhenAny(SignInAsync(frame)).ConfigureAwait(false)).Unwrap() : null;
        var bytes = FrameOverheadBytes + _connection.LastFrameBytes;
        var mayReadAhead = Interlocked.Add(ref _readAheadBytes, bytes) <= ReadAheadBytesMax;
        var earlierLeaves = _leaving.IsCompleted ? null : _leaving;
        var handling = _frames.RunAsync(frame.Topic, async () =>
        {
            using var traceLifetime = trace;
            if (_closeReason is null)
                await AnswerAsync(frame, signIn, earlierLeaves).ConfigureAwait(false);
            if (_closeReason is { } reason && !_mayRejoin && frame.Event == Join)
                await RejectPermanentlyAsync(frame.JoinRef ?? frame.Ref, frame.Topic, reason).ConfigureAwait(false);
            Interlocked.Add(ref _readAheadBytes, -bytes);
        });
        if (!handling.IsCompleted && (frame.Event is Leave or "presence_leave" || IsUntrack(frame)))
            _leaving = Task.WhenAll(earlierLeaves ?? Task.CompletedTask, handling);
        await (handling.IsCompleted || !mayReadAhead ? handling : Task.WhenAny(handling, Session.Waits.WhenAny())).ConfigureAwait(false);
        _tracker.Background.Observe(nameof(SocketSession), handling);
    }

    /// <param name="signIn">Completes when the frame's token has been applied to all channels; null if the frame can have no token.</param>
    private async Task AnswerAsync(SocketFrame frame, Task? signIn, Task? earlierLeaves)
    {
        var channel = _channels.GetValueOrDefault(frame.Topic);
        try
        {
            // If the reply to the channel's join is still delayed, send it now, because it must precede the reply to this frame.
            await ConfirmJoinAsync(channel).ConfigureAwait(false);
            try
            {
                await HandleAsync(frame, channel, signIn).ConfigureAwait(false);
            }
            catch (PresenceException full) when (full.Code == PresenceErrorCode.LimitExceeded && earlierLeaves is not null)
            {
                // The frame has overtaken a leave that may make room for it.
                await earlierLeaves.ConfigureAwait(false);
                await HandleAsync(frame, _channels.GetValueOrDefault(frame.Topic), signIn).ConfigureAwait(false);
            }
        }
        catch (TrackerStoppedException)
        {
            // Close instead of replying with an error, after which some clients never rejoin.
            Stop();
        }
        catch (PresenceException) when (_closeReason is not null && frame.Event == Join)
        {
            // The session is closed. DispatchAsync rejects the join for good, unless the client may repeat it on its next connection.
            return;
        }
        catch (Exception refused) when (Refusal.Of(refused) is { } refusal)
        {
            Session.OnRefused(refusal, channel?.Room ?? frame.Topic, RequestedKey());
            await RefuseAsync(frame, refusal).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (Aborted.IsCancellationRequested)
        {
            // The client has disconnected.
        }
        catch (Exception failure)
        {
            // For example, the application's authorizer has thrown.
            LogFault(failure, LogText.Escape(frame.Event));
            Session.OnRefused(Refusal.Internal, channel?.Room ?? frame.Topic, RequestedKey());
            await RefuseAsync(frame, frame.Event == Join ? Refusal.Internal with { Message = "join crashed" } : Refusal.Internal)
                .ConfigureAwait(false);
        }

        // A rejected join has also ended the client's previous join of the topic, so report that channel as closed.
        if (frame.Event == Join && channel is not null && !_channels.ContainsKey(frame.Topic))
        {
            await SendClosedAsync(channel).ConfigureAwait(false);
        }

        string? RequestedKey() =>
            frame.Event != Join
                ? channel?.Join.Key
                : RejectionLog.TextIn(frame.Payload, "key") ?? RejectionLog.TextIn(frame.Payload, "config", "presence", "key");
    }

    private async Task HandleAsync(SocketFrame frame, SocketChannel? channel, Task? signIn)
    {
        switch (frame.Event)
        {
            case Join:
                await JoinAsync(frame, channel, signIn ?? Task.CompletedTask).ConfigureAwait(false);
                break;
            case var _ when signIn is not null:
                await signIn.ConfigureAwait(false);
                await ReplyAsync(frame).ConfigureAwait(false);
                break;
            case Leave when channel is null:
                await ReplyAsync(frame).ConfigureAwait(false);
                break;
            case var _ when channel is null:
                throw new PresenceRefusedException("unmatched topic", PresenceErrorCode.NotJoined);
            case var _ when !channel.MatchesJoinRef(frame.JoinRef):
                // The frame belongs to an earlier join, so ignore it.
                break;
            case Leave:
                await EndAsync(channel).ConfigureAwait(false);
                await ReplyAsync(frame).ConfigureAwait(false);
                await SendClosedAsync(channel).ConfigureAwait(false);
                break;
            case var _ when channel.IsSupabase:
                await HandleRealtimeAsync(frame, channel).ConfigureAwait(false);
                break;
            case var _ when frame.Error is not null:
                throw frame.Error.ToException();
            case "presence_update":
                var meta = SocketJoin.MetaIn(frame.Payload, "meta");
                var updatedRef = await _presences.UpdateAsync(channel.Room, meta).ConfigureAwait(false);
                await ReplyAsync(frame, updatedRef).ConfigureAwait(false);
                break;
            case "presence_leave":
                var @ref = _presences.GrantOf(channel.Room)?.Ref ?? throw TopicCall.NotPresent();
                await _presences.CallAsync(channel.Room, new UntrackCall()).ConfigureAwait(false);
                await ReplyAsync(frame, @ref).ConfigureAwait(false);

                // The client now only watches the topic, so check that it may list the topic without being present.
                Session.Driver.Apply(core => core.Recheck(SlotId.OfTopic(channel.Room)));
                break;
            case var name when ChannelMessages.IsReserved(name):
                throw new PresenceRefusedException("unmatched event", PresenceErrorCode.InvalidRequest);
            default:
                var payload = JsonMarshal.GetRawUtf8Value(frame.Payload).ToArray();
                await new MessageSend(Session, channel.Room, frame.Event, payload).RunAsync().ConfigureAwait(false);
                await ReplyAsync(frame).ConfigureAwait(false);
                break;
        }
    }

    // Some clients join and leave without a ref, and still wait for a reply.
    private static bool WantsNoReply(SocketFrame frame) => frame.Ref is null && frame.Event is not (Join or Leave);

    private Task ReplyAsync(SocketFrame frame, string? @ref = null) =>
        WantsNoReply(frame)
            ? Task.CompletedTask
            : _connection.SendOkAsync(frame, @ref is null ? null : json => json.WriteString("ref", @ref));

    private Task RefuseAsync(SocketFrame frame, Refusal reason) =>
        WantsNoReply(frame) ? Task.CompletedTask : _connection.SendErrorAsync(frame, _user.Explain(reason));

    [LoggerMessage(3202, LogLevel.Error, "Failed to handle the event {Event} of a socket client")]
    private partial void LogFault(Exception failure, string @event);
}
