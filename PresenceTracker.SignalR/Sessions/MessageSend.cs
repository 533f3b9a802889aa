using PresenceTracker.Messages;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>Authorizes and publishes one message of a client, under the connection's key in the topic.</summary>
/// <param name="fallbackKey">The sender key to use if the connection is not present but may join under it.</param>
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

    /// <summary>Publishing starts in the order of the calls. The topic's next call does not wait for other nodes' backpressure.</summary>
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

    /// <returns>The message; null if it is withheld because its sender is invisible.</returns>
    private async Task<object?> AuthorizeAsync(Grant? grant, CancellationToken token)
    {
        // A presence that the authorizer has not allowed for this client supplies the sender's key only if the client could join with it.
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
