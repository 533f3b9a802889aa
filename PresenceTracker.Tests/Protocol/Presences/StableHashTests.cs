using System.IO.Hashing;

namespace PresenceTracker.Tests.Protocol.Presences;

/// <summary>Nodes of different releases must put a topic into the same shard.</summary>
public sealed class StableHashTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(512)]
    [InlineData(513)]
    [InlineData(5_000)]
    public void Text_hash_equals_XxHash3_of_its_UTF8_bytes(int repeats)
    {
        foreach (var piece in (string[])["a", "é", "部", "😀", "\ud800"])
        {
            var text = string.Concat(Enumerable.Repeat(piece, repeats));

            Assert.Equal(XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(text)), StableHash.Of(text));
        }
    }
}
