using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Socket;

// How a client joins a channel.
internal sealed partial class SocketSession
{
    private async Task JoinAsync(SocketFrame frame, SocketChannel? previousChannel)
    {
        try
        {
            await JoinCoreAsync(frame, previousChannel);
        }
        catch (Exception refused) when (previousChannel is not null && refused is not LimitExceededException { IsTemporary: true })
        {
            // As in Phoenix, a rejected join also ends the previous one, because the client considers itself in neither. A join that is
            // only rate limited does not: the client retries, and others must not see it leave.
            await EndAsync(previousChannel);
            throw;
        }
        catch (LimitExceededException) when (previousChannel is not null)
        {
            previousChannel.RefusedJoinRef = frame.JoinRef;
            throw;
        }
    }

    private async Task JoinCoreAsync(SocketFrame frame, SocketChannel? previousChannel)
    {
        if (frame.Error is not null)
        {
            throw frame.Error.ToException();
        }

        if (previousChannel is null && _channels.Count >= Session.Registry.Options.TopicsMax)
        {
            throw new PresenceRefusedException("too many channels joined", PresenceErrorCode.LimitExceeded);
        }

        var join = SocketJoin.Of(frame.Topic, frame.Payload);
        if (join.IsSupabase && SocketJoin.TextIn(frame.Payload, "access_token") is { } token)
        {
            await SignInAsync(token);
            previousChannel = _channels.GetValueOrDefault(frame.Topic);
        }

        if (join.Key is not null)
        {
            // Validate now even if the client tracks later, so that the error is the reply to the frame that contains the key.
            _tracker.Settings.CheckKey(join.Key);
        }

        var channel = new SocketChannel(_connection, frame.Topic, frame.JoinRef ?? frame.Ref, join)
        {
            HasClientJoinRef = frame.JoinRef is not null,
        };
        _joining = channel;
        try
        {
            var feed = join.WantsPresence ? FeedKind.Members : FeedKind.None;
            await _presences.JoinAsync(
                new(join.Room, join.Meta is null ? null : join.Key, join.Meta ?? Meta.Empty, feed)
                {
                    Confirm = follower => AcceptAsync(frame, channel, previousChannel, follower),
                }
            );
        }
        catch
        {
            await channel.Messages.EndAsync();
            throw;
        }
        finally
        {
            _joining = null;
        }

        if (previousChannel is not null && previousChannel.Room != join.Room)
        {
            await _presences.LeaveIfJoinedAsync(previousChannel.Room);
        }
    }

    // The reply waits until the other nodes send the topic's messages here, so that the client misses none after it. An unresponsive
    // node delays that for a second, during which the connection handles its other frames.
    private async Task AcceptAsync(SocketFrame frame, SocketChannel channel, SocketChannel? previousChannel, ITopicFollower follower)
    {
        var subscribing = channel.Messages.SubscribeAsync(_presences);
        var waitsForPeers = !subscribing.IsCompleted && _tracker.Directory.Nodes.Any();
        if (!waitsForPeers)
        {
            await subscribing;

            // Before the previous join's listener ends, so that no message is lost in between.
            channel.Messages.Listener!.Start();
        }

        // Nothing of the previous join is sent after the reply to this one.
        await (previousChannel?.Messages.EndAsync() ?? Task.CompletedTask);
        channel.PendingReply = new Lazy<Task>(() => ReplyToJoinAsync(frame, channel, previousChannel, follower));
        _latest = _channels[channel.Topic] = channel;
        if (waitsForPeers)
            _tracker.Background.Observe(nameof(SocketSession), ConfirmWhenSubscribedAsync(channel, subscribing));
        else
            await ConfirmJoinAsync(channel);
    }

    /// <summary>Sends a delayed reply to the channel's join now. It must precede every other frame of the channel.</summary>
    private static Task ConfirmJoinAsync(SocketChannel? channel) => channel?.PendingReply?.Value ?? Task.CompletedTask;

    private async Task ConfirmWhenSubscribedAsync(SocketChannel channel, Task subscribing)
    {
        try
        {
            await subscribing;
            await ConfirmJoinAsync(channel);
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
        channel.Messages.Listener!.Start();
        await _connection.SendAsync(SocketFrames.Ok(_connection.Version, frame, json =>
            {
                if (channel.IsSupabase)
                {
                    json.WriteStartArray("postgres_changes");
                    json.WriteEndArray();
                }
            }));
        if (previousChannel is not null)
        {
            await SendClosedAsync(previousChannel);
        }

        channel.Messages.Replied();
        follower.Start();
        channel.PendingReply = null;
    }
}
