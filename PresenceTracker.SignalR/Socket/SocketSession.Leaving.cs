using System.Net.WebSockets;

namespace PresenceTracker.SignalR.Socket;

// How a Phoenix or Supabase client's channels (joined topics) and its connection end. The client rejoins a channel after phx_error
// (SendFailedAsync) or a reconnect, and never after phx_close (SendClosedAsync). Replaced means that a newer login took its place.
// A channel's Topic is the client's name for the topic, and its Room is the tracker's. _frames runs the handlers of the client's frames.
internal sealed partial class SocketSession
{
    public Task CloseAsync(Refusal reason)
    {
        var isKicked = reason.Code == PresenceErrorCode.Disconnected;
        var isReplaced = reason.Code == PresenceErrorCode.Replaced;

        // Only a kick can spare channels. If it left the client present in none, _mayRejoin also rejects the joins that are still pending.
        var channels = _channels.Values.ToLookup(channel => isKicked ? StatusAfterKick(channel.Room) : ChannelStatus.Ended);
        _mayRejoin = isKicked ? channels[ChannelStatus.Present].Any() : !isReplaced;
        _closeReason = reason;

        // Some clients do not reconnect after a normal closure. The others reconnect without their channels.
        var status = isReplaced ? WebSocketCloseStatus.NormalClosure : WebSocketCloseStatus.PolicyViolation;
        return _connection.CloseAfterReadingAsync(ReportAsync(), status, isKicked ? "removed" : $"{reason.Code}", _tracker.SystemClock);

        // A kicked client may rejoin only the channels that have not ended. A replaced one none, or it would replace the newer login.
        async Task ReportAsync()
        {
            foreach (var channel in channels[ChannelStatus.Ended])
                await (isKicked || isReplaced ? SendClosedAsync(channel, reason) : SendFailedAsync(channel, reason)).ConfigureAwait(false);
            await _frames.WhenAll().ConfigureAwait(false);
        }
    }

    public void Drop()
    {
        if (!Volatile.Read(ref _isEnded))
            _connection.Drop();
    }

    // Reports that the server ended a subscription. Always true: false is for protocols that can report this only by disconnecting.
    public async Task<bool> ReportEndedAsync(SubscriptionSpec spec, Refusal reason)
    {
        if (ChannelOf(spec.Topic!) is not { } channel)
            return true;

        Forget(channel);

        // Only a Supabase client can present another token without reconnecting.
        var mayRejoin =
            reason.Code is PresenceErrorCode.Unavailable or PresenceErrorCode.InternalError
            || (channel.IsSupabase && reason.Code is PresenceErrorCode.Unauthenticated or PresenceErrorCode.TokenExpired);
        await (mayRejoin ? SendFailedAsync(channel, reason) : SendClosedAsync(channel, reason)).ConfigureAwait(false);
        return true;
    }

    public Task ReportUpdateRejectedAsync(string topic, Refusal reason) =>
        ChannelOf(topic) switch
        {
            null => Task.CompletedTask,
            { IsSupabase: true } channel => _connection.SendSystemErrorAsync(channel, reason),
            var channel => _connection.SendUpdateRejectedAsync(channel, reason),
        };

    private ChannelStatus StatusAfterKick(string room)
    {
        if (_presences.GrantOf(room)?.Spec is not { } spec || Session.IsBannedFrom(room, spec.Key))
            return ChannelStatus.Ended;
        if (spec.Key is null)
            return ChannelStatus.Watching;
        return Session.Registry.IsListed(spec) ? ChannelStatus.Present : ChannelStatus.Ended;
    }

    private async Task EndAsync(SocketChannel channel)
    {
        try
        {
            await _presences.CallAsync(channel.Room, new UnsubscribeCall()).ConfigureAwait(false);
        }
        finally
        {
            // Remove the channel last, because its subscription may still send the list of users until it has ended.
            Forget(channel);
        }
    }

    private void Forget(SocketChannel channel)
    {
        _channels.TryRemove(KeyValuePair.Create(channel.Topic, channel));
        Interlocked.CompareExchange(ref _latest, null, channel);
    }

    // Answers the join before phx_close, because phoenix.js keeps the timer of an unanswered join, and would then rejoin forever.
    private async Task RejectPermanentlyAsync(string? joinRef, string topic, Refusal reason)
    {
        await RefuseAsync(new SocketFrame(joinRef, joinRef, topic, Join, Payload: default), reason).ConfigureAwait(false);
        await _connection.SendCloseAsync(joinRef, topic, reason).ConfigureAwait(false);
    }

    private async Task SendClosedAsync(SocketChannel channel, Refusal? reason = null)
    {
        await ConfirmJoinAsync(channel).ConfigureAwait(false); // A delayed reply to the join must precede the channel's other frames.
        await _connection.SendCloseAsync(channel.JoinRef, channel.Topic, reason).ConfigureAwait(false);
    }

    private async Task SendFailedAsync(SocketChannel channel, Refusal reason)
    {
        await ConfirmJoinAsync(channel).ConfigureAwait(false);
        await _connection.SendChannelErrorAsync(channel, _user.Explain(reason)).ConfigureAwait(false);
    }

    private enum ChannelStatus
    {
        Ended, // The client has no subscription, is banned, or has lost its presence.
        Watching, // It is subscribed without a presence of its own.
        Present, // Its presence is still listed.
    }
}
