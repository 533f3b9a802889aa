using System.Net.WebSockets;

namespace PresenceTracker.SignalR.Socket;

// How channels and the connection end. A client rejoins a channel after phx_error or a reconnect, and never after phx_close.
internal sealed partial class SocketSession
{
    public Task CloseAsync(Refusal reason)
    {
        var isKicked = reason.Code == PresenceErrorCode.Disconnected;
        var isReplaced = reason.Code == PresenceErrorCode.Replaced;
        _mayRejoin = !isKicked && !isReplaced;
        _closeReason = reason;

        // Some clients do not reconnect after a normal closure. The others reconnect without their channels.
        if (isReplaced)
            return _connection.CloseAfterReadingAsync(CloseChannelsAsync(reason), WebSocketCloseStatus.NormalClosure, $"{reason.Code}");

        return _connection.CloseAfterReadingAsync(
            isKicked ? ReportKickAsync(reason) : FailChannelsAsync(reason),
            WebSocketCloseStatus.PolicyViolation,
            isKicked ? "removed" : reason.Code.ToString()
        );
    }

    public void Drop()
    {
        if (!Volatile.Read(ref _isEnded))
            _connection.Drop();
    }

    public async Task<bool> ReportEndedAsync(SubscriptionKind kind, string? topic, Refusal reason)
    {
        if (ChannelOf(topic!) is not { } channel)
            return true;

        await channel.Messages.EndAsync();
        Forget(channel);

        // Only a Supabase client can present another token without reconnecting.
        var mayRejoin =
            reason.Code == PresenceErrorCode.Unavailable
            || (channel.IsSupabase && reason.Code is PresenceErrorCode.Unauthenticated or PresenceErrorCode.TokenExpired);
        await (mayRejoin ? SendFailedAsync(channel, reason) : SendClosedAsync(channel, reason));
        return true;
    }

    private async Task FailChannelsAsync(Refusal reason)
    {
        foreach (var channel in _channels.Values)
        {
            await SendFailedAsync(channel, reason);
        }
    }

    /// <summary>Closes every channel for good, so that a client that reconnects does not replace the newer login in turn.</summary>
    private async Task CloseChannelsAsync(Refusal reason)
    {
        var joining = _joining;
        foreach (var channel in _channels.Values.Where(channel => channel != joining))
        {
            await SendClosedAsync(channel, reason);
        }

        if (joining is not null)
            await RejectPermanentlyAsync(joining.JoinRef, joining.Topic, reason);
    }

    /// <summary>Closes the channels that the client was removed or banned from. It rejoins the others on its next connection.</summary>
    private async Task ReportKickAsync(Refusal reason)
    {
        var joining = _joining;

        // True: still present in the topic. False: removed or banned. Null: only watching.
        var channels = _channels.Values.Where(channel => channel != joining).ToLookup(channel => _presences.IsListedIn(channel.Room));
        _mayRejoin = channels[true].Any();
        foreach (var channel in channels[false])
        {
            await SendClosedAsync(channel, reason);
        }

        // A client that was removed from all its topics must not come back through a join that is in progress or waiting.
        if (joining is not null && !_mayRejoin)
            await RejectPermanentlyAsync(joining.JoinRef, joining.Topic, reason);
    }

    private async Task EndAsync(SocketChannel channel)
    {
        try
        {
            // Both at once: others see the leave, however long this client takes to read what is being sent to it.
            await Task.WhenAll(channel.Messages.EndAsync(), _presences.LeaveIfJoinedAsync(channel.Room));
        }
        finally
        {
            // Remove the channel last, because its feed may still send the state until it has ended.
            Forget(channel);
        }
    }

    private void Forget(SocketChannel channel)
    {
        _channels.TryRemove(KeyValuePair.Create(channel.Topic, channel));
        Interlocked.CompareExchange(ref _latest, null, channel);
    }

    // phoenix.js keeps the timer of an unanswered join even after phx_close, and would then rejoin forever.
    private async Task RejectPermanentlyAsync(string? joinRef, string topic, Refusal reason)
    {
        await RefuseAsync(new SocketFrame(joinRef, joinRef, topic, Join, Payload: default), reason);
        await _connection.SendAsync(SocketFrames.Closed(_connection.Version, joinRef, topic, reason));
    }

    private async Task SendClosedAsync(SocketChannel channel, Refusal? reason = null)
    {
        await ConfirmJoinAsync(channel);
        await _connection.SendAsync(SocketFrames.Closed(_connection.Version, channel.JoinRef, channel.Topic, reason));
    }

    private async Task SendFailedAsync(SocketChannel channel, Refusal reason)
    {
        await ConfirmJoinAsync(channel);
        await _connection.SendAsync(SocketFrames.ChannelError(_connection.Version, channel.JoinRef, channel.Topic, _user.Explain(reason)));
    }
}
