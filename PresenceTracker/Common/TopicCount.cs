namespace PresenceTracker;

/// <summary>The number of distinct keys (users) and of presences in a topic.</summary>
/// <param name="Keys">The number of distinct keys.</param>
/// <param name="Metas">The number of presences. A key has one presence for each of its owners.</param>
public readonly record struct TopicCount(int Keys, int Metas);
