using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.HiddenUsers;

/// <summary>Allows everything, and hides the users that a test chooses.</summary>
internal sealed class HidingAuthorizer : OpenAuthorizer, IPresenceAuthorizer
{
    public Func<PresenceCaller, Task<string[]>> HiddenKeysOf { get; set; } = _ => Task.FromResult<string[]>([]);

    public string? InvisibleKey { get; set; }

    public Task<PresenceAccess> ListAccess { get; set; } = Task.FromResult(PresenceAccess.Allowed);

    /// <summary>Hides these keys from every caller.</summary>
    public HidingAuthorizer Hide(params string[] keys)
    {
        HiddenKeysOf = _ => Task.FromResult(keys);
        return this;
    }

    public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        new(ListAccess);

    public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        new(key == InvisibleKey);

    public async ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        await HiddenKeysOf(caller);
}

/// <summary>Why a viewer must not see a user.</summary>
public enum Absence
{
    NeverConnects,
    Blocked,
    Invisible,
}
