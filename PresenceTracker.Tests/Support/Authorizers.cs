using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.Support;

/// <summary>Allows every join, list and watch.</summary>
internal class OpenAuthorizer : IPresenceAuthorizer
{
    public virtual ValueTask<PresenceAccess> MayJoinAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    ) => new(PresenceAccess.Allowed);

    public virtual ValueTask<Meta> StampMetaAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => new(meta);

    public virtual ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        new(PresenceAccess.Allowed);

    public virtual ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => new(PresenceAccess.Allowed);
}

/// <summary>Allows only the topic "lobby". Rejects the key "admin" and any meta that contains a role.</summary>
internal sealed class LobbyOnlyAuthorizer : IPresenceAuthorizer
{
    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        new(Access(topic == "lobby" && key != "admin", $"{key} may not enter {topic}"));

    public ValueTask<PresenceAccess> MayShowAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => new(Access(!$"{meta}".Contains("role", StringComparison.Ordinal), $"{key} has no role in {topic}"));

    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        new(Access(topic == "lobby", $"{topic} is private"));

    public ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => new(Access(!keys.Contains("admin"), "admin is nobody's friend"));

    private static PresenceAccess Access(bool isAllowed, string reason) =>
        isAllowed ? PresenceAccess.Allowed : PresenceAccess.Refused(reason);
}

/// <summary>Rejects the topic "cellar", and requires authenticated users to join with their own id as the key.</summary>
internal sealed class NoCellarAuthorizer : OpenAuthorizer
{
    public override ValueTask<PresenceAccess> MayJoinAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    ) =>
        caller.UserId is not null && key != caller.UserId
            ? new(PresenceAccess.Refused($"{key} is not the key of this user, which is {caller.UserId}"))
            : MayListAsync(caller, topic, cancellationToken);

    public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        new(topic == "cellar" ? PresenceAccess.Refused("nobody may enter the cellar") : PresenceAccess.Allowed);
}

/// <summary>Allows only the key "ann" to join. Any caller may list and watch.</summary>
internal sealed class OnlyAnnAuthorizer : OpenAuthorizer
{
    public override ValueTask<PresenceAccess> MayJoinAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    ) => new(key == "ann" ? PresenceAccess.Allowed : PresenceAccess.Refused($"{key} is not ann"));
}

/// <summary>Blocks joins of topics that start with "silent", and ignores cancellation.</summary>
internal sealed class HangingAuthorizer : OpenAuthorizer
{
    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the blocked join has reached the authorizer.</summary>
    public Task Asked => _asked.Task;

    /// <summary>Complete this to allow the blocked join.</summary>
    public TaskCompletionSource Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override async ValueTask<PresenceAccess> MayJoinAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    )
    {
        if (topic.StartsWith("silent", StringComparison.Ordinal))
        {
            _asked.TrySetResult();
            await Answer.Task;
        }

        return PresenceAccess.Allowed;
    }
}
