using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Http.Streams;

/// <summary>
/// Streams a topic as server-sent events: its state, then every diff. A client that reconnects receives a fresh state, regardless of the
/// last event id it sends. A slow client is caught up with a single diff; a client that reads nothing for 30 s is disconnected.
/// </summary>
/// <param name="feed">The node's shared subscription to the topic. Null if the node is not ready; keep-alives are sent until it is.</param>
/// <param name="withMessages">Whether the topic's messages are also sent, as <c>message</c> events.</param>
internal sealed class EventStream(string topic, TopicFeed? feed, MetaExtras extras, bool withMessages, StreamClient client) : IResult
{
    // Some Python clients decode text without a charset as Latin-1.
    public const string ContentType = "text/event-stream; charset=utf-8";

    // Six times as long as a starting node waits for its seed nodes. After this timeout, the client reconnects, perhaps to another node.
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    public Task ExecuteAsync(HttpContext httpContext) => ServeAsync(httpContext, client, async (writer, end) =>
        {
            var session = client.Session;
            var sink = new Sink(writer, session, extras, end.Token);
            var readyFeed = feed ?? await AcquireWhenReadyAsync(writer, end.Token).ConfigureAwait(false);
            var subscriber = new Subscriber(readyFeed, sink, session);
            try
            {
                // A node that was not ready did not know the bans when it authorized this request, so check them now.
                if (feed is null && !client.Credentials.IsBackend && session.Driver.Core.BanOf(topic, key: null) is { } ban)
                    session.Close(ban);

                if (withMessages)
                {
                    sink.Listener = session.Registry.Messages.Add(topic, session.Outbox, session.HiddenKeys, sink);
                    await sink.Listener.Ready.WaitAsync(end.Token).ConfigureAwait(false);
                }

                subscriber.Start();
                await writer.KeepAliveUntilAsync(sink.Aborted.WaitAsync(end.Token), end.Token).ConfigureAwait(false);
            }
            finally
            {
                await end.CancelAsync().ConfigureAwait(false);
                await Task.WhenAll(subscriber.EndAsync(), sink.Listener?.EndAsync() ?? Task.CompletedTask).ConfigureAwait(false);
            }
        });

    /// <summary>Streams until the client has gone, its session is closed or the node stops. Then releases its stream slot.</summary>
    /// <param name="write">Receives a source that is canceled in each of these cases.</param>
    public static async Task ServeAsync(
        HttpContext context,
        StreamClient client,
        Func<EventStreamWriter, CancellationTokenSource, Task> write
    )
    {
        var writer = new EventStreamWriter(context, client.Session.Outbox, client.Session.Registry.Time);
        var unsent = UnsentBytesLimit.TryApplyTo(context);
        try
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, client.Closed);
            using var memory = client.Request.Gate.CountMemory();
            using var live = client.Request.Gate.Open(end.Cancel); // Registers the stream, so that a shutdown can close it.
            Begin(context);
            await write(writer, end).ConfigureAwait(false);
        }
        catch (Exception failure) when (IsEnd(failure))
        {
            // The client reconnects, perhaps to another node.
        }
        finally
        {
            client.Request.StreamSlots.Release();
            unsent?.Lift(); // The connection can serve other requests next.
        }

        if (client.Session.CloseReason is { } reason && !writer.HasFailed)
        {
            using var timeout = new CancellationTokenSource(CloseTimeout, writer.Time);
            await writer.WriteAsync(EventFrames.Closed(reason), timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public static void Begin(HttpContext context)
    {
        context.Response.ContentType = ContentType;
        context.Response.Headers.CacheControl = "no-cache, no-store";
        // Stops nginx from buffering the events.
        context.Response.Headers["X-Accel-Buffering"] = "no";
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();

        // Our write timeout applies to slow readers, instead of Kestrel's minimum data rate.
        context.Features.Get<IHttpMinResponseDataRateFeature>()?.MinDataRate = null;
    }

    /// <exception cref="TimeoutException">The node does not become ready.</exception>
    private async Task<TopicFeed> AcquireWhenReadyAsync(EventStreamWriter writer, CancellationToken end)
    {
        var (tracker, time) = (client.Session.Tracker, writer.Time);
        var began = time.GetTimestamp();
        do
        {
            await writer.WriteAsync(EventFrames.KeepAlive, end).ConfigureAwait(false);
            Task waiting = tracker.Ready.WaitAsync(EventStreamWriter.KeepAliveInterval, time, end);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        } while (!tracker.Ready.IsCompleted && !end.IsCancellationRequested && time.GetElapsedTime(began) < ReadyTimeout);
        await tracker.Ready.WaitAsync(TimeSpan.Zero, time, end).ConfigureAwait(false); // Throws unless the node is ready now.
        return await client.Request.Feeds.AcquireAsync(topic).ConfigureAwait(false);
    }

    private static bool IsEnd(Exception failure) =>
        failure is OperationCanceledException or TimeoutException or IOException
        || failure is TrackerStoppedException or ShardUnavailableException or PresenceRefusedException;

    /// <summary>Backends expect every change, so a stream is not batched, and has the queue limit of a tracker subscription.</summary>
    private sealed class Subscriber(TopicFeed feed, Sink sink, ClientSession session)
        : ListSubscriber(feed, sink, session.Outbox, session.HiddenKeys)
    {
        public override bool IsBatched => false;

        protected override int QueuedMax => session.Tracker.Settings.SubscriberQueue;

        protected override FeedMessage StateOf(FeedSnapshot snapshot) => snapshot.StreamedState;

        protected override void OnLagged() => session.Tracker.Metrics.SubscriberLagged();
    }

    /// <summary>Writes the state and diffs from the subscriber, and the topic's messages from <c>Listener</c>, as events.</summary>
    private sealed class Sink(EventStreamWriter writer, ClientSession session, MetaExtras extras, CancellationToken end)
        : IFeedClient,
            IMessageSink
    {
        private readonly TaskCompletionSource _aborted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private long _lastEventId;

        public MessageListener? Listener { get; set; }

        /// <summary>Completes when the feed or a write has failed.</summary>
        public Task Aborted => _aborted.Task;

        public void Abort() => _aborted.TrySetResult();

        public ValueTask SendAsync(FeedMessage message)
        {
            // Start listening as the state is written. Topic messages then follow the state, and a client that has read it misses none.
            if (message.IsState)
                Listener?.Start();
            return WriteAsync(EventFrames.PresenceHead(message, ++_lastEventId), EventFrames.Presence(message, extras));
        }

        public ValueTask SendAsync(SharedMessage message) =>
            WriteAsync(head: "", [message.Encoded(WireFormat.EventStream, static (message, _) => EventFrames.Message(message))]);

        // A large diff is not encoded until the node has memory for it. Streams share the encoding, so only the first one reserves memory.
        public CopyLimiter.Reservation? ReserveWriteBuffer(FeedMessage message) =>
            message is { IsState: false, Payload.Utf8.Length: > SharedPayload.LargeBytes and var bytes } && message.TryMarkMemoryReserved()
                ? session.Budget.OnDemandEncodings.Reserve(session.Outbox, message.Topic!, bytes)
                : null;

        public ValueTask ReportGapAsync(string topic)
        {
            session.Close(Outbox.TooSlow); // Messages were dropped, and the stream has no event to report that.
            return default;
        }

        private async ValueTask WriteAsync(string head, IEnumerable<ReadOnlyMemory<byte>> chunks)
        {
            try
            {
                if (!Aborted.IsCompleted)
                    await writer.WriteAsync(head, chunks, end).ConfigureAwait(false);
            }
            catch (Exception failure) when (IsEnd(failure))
            {
                Abort();
            }
        }
    }
}
