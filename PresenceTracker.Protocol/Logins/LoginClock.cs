namespace PresenceTracker.Protocol.Logins;

/// <summary>
/// Issues the stamps that order logins. It is a hybrid logical clock (Kulkarni et al., 2014) in a single number: a stamp is above every
/// stamp that this node has seen, so the wall clock orders only logins whose nodes had not yet seen each other's login. Not thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LoginClock
{
    private long _highest;

    public void Observe(long stamp) => _highest = Math.Max(_highest, stamp);

    /// <param name="listed">The key's presences. Readers can see one before it is passed to <see cref="Observe"/>.</param>
    public long Next(long utcTicks, IEnumerable<Presence> listed)
    {
        foreach (var presence in listed)
            Observe(presence.LoginStamp);

        // Real stamps never reach the maximum. The check prevents an overflow if a peer sends it.
        var successor = _highest == long.MaxValue ? _highest : _highest + 1;
        return _highest = Math.Max(utcTicks, successor);
    }
}
