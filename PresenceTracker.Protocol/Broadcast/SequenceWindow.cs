namespace PresenceTracker.Protocol.Broadcast;

/// <summary>
/// Remembers which broadcasts of one node have arrived, with one bit for each of the last <see cref="Width"/> sequence numbers, like the
/// anti-replay window of IPsec (RFC 4303 §3.4.3). An older number counts as received, so the window needs constant memory.
/// </summary>
internal sealed class SequenceWindow
{
    /// <summary>Twice as many sequences as a node with eight shards can flush during a repair of half a second, as on a LAN.</summary>
    public const int Width = 1_024;

    private const int BitsPerWord = 64;

    private readonly ulong[] _bits = new ulong[Width / BitsPerWord];

    /// <summary>The highest sequence that has arrived; 0 if none has.</summary>
    public ulong Highest { get; private set; }

    public bool Contains(ulong sequence) => sequence <= Highest && (Highest - sequence >= Width || (Word(sequence) & Bit(sequence)) != 0);

    public void Add(ulong sequence)
    {
        if (sequence > Highest)
        {
            Advance(sequence);
        }

        if (Highest - sequence < Width)
        {
            Word(sequence) |= Bit(sequence);
        }
    }

    private static ulong Bit(ulong sequence) => 1UL << (int)(sequence % BitsPerWord);

    private ref ulong Word(ulong sequence) => ref _bits[sequence % Width / BitsPerWord];

    private void Advance(ulong highest)
    {
        if (highest - Highest >= Width)
        {
            Array.Clear(_bits);
        }
        else
        {
            for (var skipped = Highest + 1; skipped < highest; skipped++)
            {
                Word(skipped) &= ~Bit(skipped);
            }
        }

        Highest = highest;
    }
}
