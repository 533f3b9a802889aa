namespace PresenceTracker.Protocol.Logins;

/// <summary>The state of its node that <see cref="LoginsPart"/> reads.</summary>
internal interface ILoginSource
{
    /// <summary>This node's logins of the key.</summary>
    IReadOnlyList<Login> LoginsOf(string key);

    /// <summary>The key's presences in all topics and on all nodes, including invisible ones.</summary>
    IEnumerable<Presence> PresencesOf(string key);

    /// <summary>Whether the owner of a presence of this node still has its connection.</summary>
    bool IsConnected(string owner);
}
