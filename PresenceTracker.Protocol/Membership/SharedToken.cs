using System.Security.Cryptography;
using System.Text;

namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// The secret that all nodes of a cluster share and, during a rotation, the previous one. A node proves that it has a secret without
/// sending it. Thread-safe. <see cref="ToString"/> does not show the secret.
/// </summary>
/// <remarks>
/// A node with two secrets proves both and accepts either. It can therefore connect to nodes that have only the old secret and to nodes
/// that have only the new one, in both directions of the handshake.
/// </remarks>
internal sealed class SharedToken
{
    /// <summary>The shortest secret, in bytes. An eavesdropper could find a shorter secret from a proof by brute force.</summary>
    public const int BytesMin = 16;

    public const int BytesMax = 255;

    /// <summary>The length of the proof of one secret in bytes, which is that of an HMAC with SHA-256.</summary>
    public const int ProofBytes = HMACSHA256.HashSizeInBytes;

    /// <summary>How a rejection describes a node without a token.</summary>
    internal const string NotSet = "not set";

    private volatile byte[] _current;
    private volatile byte[]? _previous;

    /// <param name="text">The secret; <see cref="BytesMin"/> to <see cref="BytesMax"/> bytes of UTF-8.</param>
    /// <exception cref="ArgumentException">The secret is too short or too long. The message does not show the secret.</exception>
    public SharedToken(string text) => _current = KeyOf(text);

    /// <summary>Whether a proof of this length covers one secret or two.</summary>
    public static bool IsProofLength(int bytes) => bytes is ProofBytes or 2 * ProofBytes;

    /// <summary>Replaces the secret for future handshakes. Nodes that are already members stay members.</summary>
    /// <inheritdoc cref="SharedToken(string)"/>
    public void SetCurrent(string text) => _current = KeyOf(text);

    /// <summary>Sets the previous secret, or removes it with null. Call it before <see cref="SetCurrent"/>.</summary>
    /// <inheritdoc cref="SharedToken(string)"/>
    public void SetPrevious(string? text) => _previous = text is null ? null : KeyOf(text);

    /// <summary>Returns the HMAC-SHA-256 (RFC 2104) of these bytes for each secret. The previous secret comes first.</summary>
    public ImmutableArray<byte> Prove(ReadOnlySpan<byte> statement)
    {
        // Read in this order, the reverse of a rotation's writes, so that the old secret is always one of the two.
        var current = HMACSHA256.HashData(_current, statement);
        return _previous is { } previous ? [.. HMACSHA256.HashData(previous, statement), .. current] : [.. current];
    }

    /// <summary>Whether the proof was made for these bytes with one of our secrets. The comparison takes constant time.</summary>
    public bool IsProven(ReadOnlySpan<byte> statement, ReadOnlySpan<byte> proof)
    {
        if (!IsProofLength(proof.Length))
            return false;

        var expected = Prove(statement).AsSpan();
        var isProven = false;
        for (var ours = 0; ours < expected.Length; ours += ProofBytes)
        {
            for (var theirs = 0; theirs < proof.Length; theirs += ProofBytes)
            {
                isProven |= CryptographicOperations.FixedTimeEquals(expected.Slice(ours, ProofBytes), proof.Slice(theirs, ProofBytes));
            }
        }

        return isProven;
    }

    public override string ToString() => "(hidden)";

    private static byte[] KeyOf(string text)
    {
        var key = Encoding.UTF8.GetBytes(text);
        return key.Length is >= BytesMin and <= BytesMax
            ? key
            : throw new ArgumentException(
                $"Invalid token: {key.Length} bytes. Expected {BytesMin} to {BytesMax} bytes of UTF-8.",
                nameof(text)
            );
    }
}
