using System.Runtime.CompilerServices;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// Asks an authorizer about joining or listing, and applies <see cref="StandardPresenceAuthorizer.MayAccessTopicAsync"/> if its override
/// has skipped the base method that does so. That rule also keeps the topics of rooms closed.
/// </summary>
internal static class TopicRule
{
    public static async ValueTask<PresenceAccess> MayJoinAsync(
        IPresenceAuthorizer authorizer,
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken token
    )
    {
        caller = caller with { HasAskedTopicRule = new StrongBox<bool>() };
        var answer = await authorizer.MayJoinAsync(caller, topic, key, token).ConfigureAwait(false);
        var rule = await AskIfSkippedAsync(authorizer, answer, caller, topic, token).ConfigureAwait(false);
        return Restrict(answer, rule);
    }

    public static async ValueTask<PresenceAccess> MayListAsync(
        IPresenceAuthorizer authorizer,
        PresenceCaller caller,
        string topic,
        CancellationToken token
    )
    {
        caller = caller with { HasAskedTopicRule = new StrongBox<bool>() };
        var answer = await authorizer.MayListAsync(caller, topic, token).ConfigureAwait(false);
        var rule = await AskIfSkippedAsync(authorizer, answer, caller, topic, token).ConfigureAwait(false);

        // PublishOnly leaves reading to the rule for listing, as in a topic that only supervisors read.
        return rule == PresenceAccess.PublishOnly ? answer : Restrict(answer, rule);
    }

    private static ValueTask<PresenceAccess> AskIfSkippedAsync(
        IPresenceAuthorizer authorizer,
        PresenceAccess? answer,
        PresenceCaller caller,
        string topic,
        CancellationToken token
    )
    {
        if (answer is null || answer.IsDenied || caller.HasAskedTopicRule!.Value)
            return new(PresenceAccess.Allowed);

        return authorizer is StandardPresenceAuthorizer standard
            ? standard.MayAccessTopicAsync(caller, topic, token)
            : new(PresenceAccess.Allowed);
    }

    // If both grant a part, the override has chosen the part that fits its question.
    private static PresenceAccess Restrict(PresenceAccess answer, PresenceAccess rule) =>
        rule.IsDenied || answer == PresenceAccess.Allowed ? rule : answer;
}
