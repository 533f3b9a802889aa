using PresenceTracker.Messages;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>Authorizes and publishes one message of a client. Its sender is the key (user) of the client's presence in the topic.</summary>
/// <param name="fallbackKey">The sender if the client has no presence in the topic, provided that it may join as that key.</param>
/// <param name="except">The sender's own listener, if it does not want the message back.</param>
internal sealed class MessageSend(
    ClientSession session,
    string topic,
    string name,
    ReadOnlyMemory<byte> json,
    string? fallbackKey = null,
    MessageListener? except = null
)
{
    private AccessPolicy Policy => session.Policy.ForMessages;

    // CallAsync starts publishing in call order. It returns the task unawaited, so that backpressure does not block the next call.
    public async Task RunAsync()
    {
        // Counted before authorization, so that rejected messages count too.
        var slot = SlotId.OfTopic(topic);
        if (!session.Client.Credentials.IsBackend)
            session.Limits.TakeMessage(json.Length);
        session.Tracker.Settings.CheckTopic(topic);
        session.Tracker.Settings.CheckMessage(name, sender: null, json.Length);
        var publishing = await session.CallAsync(slot, new RequestCall(topic, AuthorizeAsync), PublishAsync).ConfigureAwait(false);
        await ((Task)publishing!).ConfigureAwait(false);
    }

    /// <param name="grant">The client's current subscription to the topic, if any.</param>
    /// <returns>The message; null if it is withheld because its sender is invisible (appears offline).</returns>
    private async Task<object?> AuthorizeAsync(Grant? grant, CancellationToken token)
    {
        // Use the key of the client's presence, even if its newer connection has taken that over. If the server chose the key, or joins
        // skip the authorizer (the two policies differ), first check that the client could join with it.
        var presence =
            grant is not null && (session.Registry.IsListed(grant.Spec) || session.Logins.IsTakenOver(grant.Spec)) ? grant : null;
        var key =
            presence is { Spec.HasClientJoined: true } && Policy == session.Policy
                ? presence.Spec.Key
                : await FindKeyAsync(presence?.Spec.Key ?? fallbackKey, token).ConfigureAwait(false);
        (await Policy.CheckSendAsync(session.Requester, topic, key, name, token).ConfigureAwait(false))?.Throw();
        Bans.Check(session.Tracker, topic, key);

        if (key is null || !session.Registry.Messages.RevealsSender(name))
            return new TopicMessage(topic, name, json, key);

        // The receivers' nodes check this too, but may not know the presence yet.
        var isInvisible = presence?.Answer.IsInvisible
            ?? await session.Authorizer.IsInvisibleAsync(session.Client.Caller, topic, key, token).ConfigureAwait(false);
        return isInvisible ? null : new TopicMessage(topic, name, json, key);
    }

    /// <returns>The preferred key or else the user ID, if the client may join under it; null to send without a sender.</returns>
    private async ValueTask<string?> FindKeyAsync(string? preferred, CancellationToken token)
    {
        foreach (var key in preferred is null ? [] : new[] { preferred, session.Client.Caller.UserId ?? preferred }.Distinct())
        {
            var refusal = await Policy.CheckJoinAsync(session.Requester, topic, key, token).ConfigureAwait(false);
            if (refusal is null or { Scope: GrantScope.PublishOnly })
                return key;
        }

        return null;
    }

    private async Task PublishAsync(object? authorized)
    {
        except?.Skipped = (TopicMessage?)authorized;
        try
        {
            if (authorized is TopicMessage message)
                await session.Tracker.PublishAsync(message, session.Client.Aborted).ConfigureAwait(false);
        }
        finally
        {
            except?.Skipped = null;
        }
    }
}
