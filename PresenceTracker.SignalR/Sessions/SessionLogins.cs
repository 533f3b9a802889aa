using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// With the policy CloseOldest, a session has a login for each of its keys, and closes when one of them is replaced. A login records when
/// the session began to use the key, so that all nodes agree on the oldest session. Only the session's effects use it.
/// </summary>
internal sealed class SessionLogins(ClientSession session) : IDisposable
{
    public static readonly Refusal Replaced = new(PresenceErrorCode.Replaced, LoginReplacedException.Text);

    private readonly List<PresenceLogin> _logins = [];

    /// <summary>Call it before each track call, after the session's previous one has completed.</summary>
    public void LogIn(string key, Owner owner, int sessionsMax)
    {
        if (_logins.Find(login => login.State.Key == key) is { } existing)
        {
            session.Tracker.Logins.AddOwner(existing, owner);
            return;
        }

        // A client that keeps changing its key must not accumulate logins.
        foreach (var unused in _logins.FindAll(login => !login.State.IsReplaced && !HasPresence(login.State)))
        {
            unused.Dispose();
            _logins.Remove(unused);
        }

        _logins.Add(session.Tracker.Logins.GetOrAdd(key, owner, sessionsMax));
        session.Registry.Background.Observe(nameof(ClientSession), CloseWhenReplacedAsync(_logins[^1]));
    }

    public void Dispose() => _logins.ForEach(login => login.Dispose());

    private bool HasPresence(Login login) =>
        session.Tracker.Logins.PresencesOf(login.Key).Any(presence => LoginId.Of(presence) == login.Id);

    private async Task CloseWhenReplacedAsync(PresenceLogin login)
    {
        await login.Replaced.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        session.Close(Replaced);
    }
}
