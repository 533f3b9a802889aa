using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Lets a reconnected client find the presence of its previous connection (attempt) without scanning all presences of its key. Of those
/// that readers see (the listed ones), it holds one for each topic, key, client and endpoint: that of the latest connection. Presences
/// that match in these four compete, and that of the later connection supersedes the other. A client without an ID (0) is not indexed.
/// </summary>
internal sealed class ListedAttempts
{
    private readonly LookupSet<Presence> _listed = new(
        EqualityComparer<Presence>.Create(
            (left, right) => left!.Attempt.CompetesWith(right!.Attempt) && left.Topic == right.Topic && left.Key == right.Key,
            presence => presence.Attempt.Client.GetHashCode() ^ StringComparer.Ordinal.GetHashCode(presence.Topic)
        )
    );

    /// <summary>Whether a later connection of the same client is listed in the presence's topic.</summary>
    public bool HasLaterThan(Presence presence) => Find(presence) is { } listed && Supersedes(listed, presence);

    public Presence? EarlierThan(Presence presence) => Find(presence) is { } listed && Supersedes(presence, listed) ? listed : null;

    /// <returns>The pair if one supersedes the other; the caller unlists the earlier. Null if there is no rival, or on a tie.</returns>
    public (Presence Earlier, Presence Later)? Add(Presence presence)
    {
        if (presence.Attempt.Client == 0 || _listed.Add(presence))
            return null;

        var listed = Find(presence)!;
        if (Supersedes(listed, presence))
            return (presence, listed);

        _listed.Remove(listed);
        _listed.Add(presence);
        return Supersedes(presence, listed) ? (listed, presence) : null;
    }

    public void Remove(Presence presence)
    {
        if (Find(presence) == presence)
            _listed.Remove(presence);
    }

    private static bool Supersedes(Presence presence, Presence other) => LoginId.Of(presence).Supersedes(LoginId.Of(other));

    private Presence? Find(Presence presence) => presence.Attempt.Client != 0 && _listed.TryGet(presence, out var listed) ? listed : null;
}
