using PresenceTracker.Protocol.Presences;

namespace PresenceTracker.Benchmarks.Stores;

/// <summary>A benchmark presence. The topic, key and owner have about 8, 11 and 22 characters, and the meta has about 100 bytes.</summary>
/// <param name="Meta">Parsed in advance for a fair comparison, because the alternatives store bytes without validation.</param>
internal sealed record PresenceKey(string Topic, string Key, string Owner, Meta Meta)
{
    public byte[] MetaBytes { get; } = Meta.Utf8.ToArray();
}
