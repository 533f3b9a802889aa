using System.IO.Hashing;
using System.Text;

namespace PresenceTracker.Protocol.Presences;

/// <summary>Identifies a presence by its topic, its key (usually a user id) and the owner that determines its lifetime.</summary>
internal readonly record struct PresenceId(string Topic, string Key, string Owner);

/// <summary>Compares presences by topic, key and owner.</summary>
internal sealed class PresenceIdentity : IEqualityComparer<Presence>, IAlternateEqualityComparer<PresenceId, Presence>
{
    private const int StackBytesMax = 512;

    private PresenceIdentity() { }

    public static PresenceIdentity Comparer { get; } = new();

    public bool Equals(Presence? left, Presence? right) =>
        ReferenceEquals(left, right) || (left is not null && right is not null && left.HasSameId(right));

    public bool Equals(PresenceId id, Presence presence) =>
        presence.Topic == id.Topic && presence.Key == id.Key && presence.IsOwnedBy(id.Owner);

    public int GetHashCode(Presence presence) => HashOf(presence.Topic, presence.KeyHash, presence.OwnerUtf8.Span);

    public int GetHashCode(PresenceId id)
    {
        var length = Encoding.UTF8.GetByteCount(id.Owner);
        var owner = length <= StackBytesMax ? stackalloc byte[length] : new byte[length];
        Encoding.UTF8.GetBytes(id.Owner, owner);
        return HashOf(id.Topic, StringComparer.Ordinal.GetHashCode(id.Key), owner);
    }

    public Presence Create(PresenceId id) => throw new NotSupportedException($"A presence cannot be created from only its id {id}.");

    // String hashes differ in each process, so an attacker cannot choose names that collide. Using them as the seed protects the owner's
    // hash too.
    private static int HashOf(string topic, int keyHash, ReadOnlySpan<byte> owner) =>
        (int)XxHash3.HashToUInt64(owner, ((long)StringComparer.Ordinal.GetHashCode(topic) << 32) | (uint)keyHash);
}
