using System.Text.Json;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Socket;

// How a client joins a Phoenix channel: a topic on this socket, whose name in the tracker is its Room. A rejoin replaces the old channel.
// 1. _presences.JoinAsync authorizes the join, opens a ChannelFeed with the function from SourceOf, and calls its Start.
// 2. Start subscribes to the topic's messages, and sets PendingReply to a lazy call of ReplyToJoinAsync.
// 3. ConfirmJoinAsync runs that call, once: when the subscription is in effect, or earlier if the channel's next frame needs it.
// 4. ReplyToJoinAsync sends the reply. Only then does the client receive the topic's presences and messages.
internal sealed partial class SocketSession
{
    private async Task JoinAsync(SocketFrame frame, SocketChannel? previousChannel, Task signIn)
    {
        try
        {
            await JoinCoreAsync(frame, previousChannel, signIn).ConfigureAwait(false);
        }
        catch (Exception refused) when (previousChannel is not null)
        {
            // As in Phoenix, a rejected join also ends the previous one, because the client considers itself in neither. A join that is
            // only rate limited does not: the client retries, and others must not see it leave. It may leave with the rejected join's ref.
            if (refused is LimitExceededException { IsTemporary: true })
                previousChannel.RefusedJoinRef = frame.JoinRef;
            else
                await EndAsync(previousChannel).ConfigureAwait(false);
            throw;
        }
    }

    private async Task JoinCoreAsync(SocketFrame frame, SocketChannel? previousChannel, Task signIn)
    {
        frame.Error?.Throw();
        if (previousChannel is null && _channels.Count >= Session.Registry.Options.TopicsMax)
        {
            throw new PresenceRefusedException("too many channels joined", PresenceErrorCode.LimitExceeded);
        }

        // signIn completes when the frame's token has been applied to all channels. The previous channel may have ended by then.
        var join = SocketJoin.Of(frame.Topic, frame.Payload);
        await signIn.ConfigureAwait(false);
        previousChannel = _channels.GetValueOrDefault(frame.Topic);
        if (join.Key is not null)
        {
            // Validate now even if the client tracks later, so that the error is the reply to the frame that contains the key.
            _tracker.Settings.CheckKey(join.Key);
        }

        var channel = new SocketChannel(_connection, frame, join);
        var source = SourceOf(channel, frame with { Payload = default });
        var key = join.Meta is null ? null : join.Key;
        var call = new JoinCall(join.Room, key, join.Meta ?? Meta.Empty, FeedKind.None) { Channel = source };
        var grant = await _presences.JoinAsync(call).ConfigureAwait(false);

        // The reply waits until the other nodes send the topic's messages here, so that the client misses none after it. An unresponsive
        // node delays that for a second. So if the reply has not begun and there are other nodes, wait in the background, not here.
        var confirming = ConfirmWhenSubscribedAsync(channel, ((ChannelFeed)grant.Messages!).Subscribing!);
        if (channel.PendingReply is { IsValueCreated: false } && _tracker.Directory.Nodes.Any())
            _tracker.Background.Observe(nameof(SocketSession), confirming);
        else
            await confirming.ConfigureAwait(false);

        if (previousChannel is not null && previousChannel.Room != join.Room)
            await _presences.CallAsync(previousChannel.Room, new UnsubscribeCall()).ConfigureAwait(false);
    }

    // Supabase clients read before they track, so they need the right to list. A key that may only publish gets a feed that sends nothing.
    private FeedSource SourceOf(SocketChannel channel, SocketFrame join)
    {
        var key = channel.IsSupabase ? KeyOf(channel) : channel.Join.Key;
        return new(OpenAsync) { NeedsListAccess = channel.IsSupabase, PublishOnlyKey = key };

        async Task<ITopicFollower> OpenAsync(Attempt attempt, CancellationToken _)
        {
            var kind = channel.Join.WantsPresence ? FeedKind.Members : FeedKind.None;
            var list = await _presences.OpenListAsync(attempt, kind).ConfigureAwait(false);
            return new ChannelFeed(this, channel, join, list, mayRead: attempt.Answer.ReadRefusal is null);
        }
    }

    /// <summary>Sends a delayed reply to the channel's join now. It must precede every other frame of the channel.</summary>
    private static Task ConfirmJoinAsync(SocketChannel? channel) => channel?.PendingReply?.Value ?? Task.CompletedTask;

    private async Task ConfirmWhenSubscribedAsync(SocketChannel channel, Task subscribing)
    {
        try
        {
            await subscribing.ConfigureAwait(false);
            await ConfirmJoinAsync(channel).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The connection has ended in the meantime.
        }
        catch
        {
            Abort();
            throw;
        }
    }

    private async Task ReplyToJoinAsync(SocketFrame frame, SocketChannel channel, SocketChannel? previousChannel, ITopicFollower follower)
    {
        channel.Messages.Listener?.Start();

        // Nothing of the previous join is sent after the reply to this one.
        await (previousChannel?.Messages.EndAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        await _connection.SendOkAsync(frame, channel.IsSupabase ? WriteNoPostgresChanges : null).ConfigureAwait(false);
        if (previousChannel is not null)
        {
            await SendClosedAsync(previousChannel).ConfigureAwait(false);
        }

        channel.Messages.Replied();
        follower.Start();
        channel.PendingReply = null;

        static void WriteNoPostgresChanges(Utf8JsonWriter json)
        {
            json.WriteStartArray("postgres_changes");
            json.WriteEndArray();
        }
    }

    /// <summary>Sends a channel its presences (list) and messages, after the join's reply. Starting it makes the channel current.</summary>
    private sealed class ChannelFeed(SocketSession socket, SocketChannel channel, SocketFrame join, ITopicFollower list, bool mayRead)
        : ITopicFollower
    {
        /// <summary>Completes when the other nodes send the topic's messages here. Null until the feed has started.</summary>
        public Task? Subscribing { get; private set; }

        public void Start()
        {
            var previous = socket._channels.GetValueOrDefault(channel.Topic);
            Subscribing = mayRead ? channel.Messages.SubscribeAsync(socket.Session) : Task.CompletedTask;
            channel.PendingReply = new Lazy<Task>(() => socket.ReplyToJoinAsync(join, channel, previous, list));
            socket._latest = socket._channels[channel.Topic] = channel;
        }

        public Task EndAsync() => Subscribing is null ? list.EndAsync() : Task.WhenAll(list.EndAsync(), channel.Messages.EndAsync());
    }
}
