using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.SignalR.Sessions;

// With the policy CloseOldest, the session has a login for each of its keys, and closes when one of them is replaced. A login records when
// the session began to use the key, so that all nodes agree on which session is the oldest.
internal sealed partial class ClientSession
{
    public static readonly Refusal Replaced = new(PresenceErrorCode.Replaced, LoginReplacedException.Text);

    private List<PresenceLogin>? _logins;

    /// <summary>Call it before each track call. The first call for a key determines how old the session is.</summary>
    /// <exception cref="PresenceRefusedException">The connection has ended.</exception>
    public void LogIn(Tracker tracker, string key, Owner owner, int sessionsMax)
    {
        lock (_gate)
        {
            if (_isDisposed)
                throw (CloseReason ?? Refusal.ConnectionClosed).ToException();

            _logins ??= [];
            if (_logins.Find(login => login.State.Key == key) is { } existing)
            {
                tracker.Logins.AddOwner(existing, owner);
                return;
            }

            // A client that keeps changing its key must not accumulate logins.
            foreach (var unused in _logins.FindAll(login => !login.State.IsReplaced && !HasPresence(tracker, login.State)))
            {
                unused.Dispose();
                _logins.Remove(unused);
            }

            _logins.Add(tracker.Logins.GetOrAdd(key, owner, sessionsMax));
            _registry.Background.Observe(nameof(ClientSession), CloseWhenReplacedAsync(_logins[^1]));
        }
    }

    private static bool HasPresence(Tracker tracker, Login login) =>
        tracker.Logins.PresencesOf(login.Key).Any(presence => LoginId.Of(presence) == login.Id);

    private async Task CloseWhenReplacedAsync(PresenceLogin login)
    {
        await login.Replaced.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Close(Replaced);
    }
}
