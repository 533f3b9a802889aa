using System.Collections;

namespace PresenceTracker.Protocol.Broadcast;

/// <summary>
/// Remembers which broadcasts of one node have arrived, with one bit for each of the last <see cref="Width"/> sequence numbers, like the
/// anti-replay window of IPsec (RFC 4303 §3.4.3). An older number counts as received, so the window needs constant memory.
/// </summary>
internal sealed class SequenceWindow
{
    /// <summary>As many sequences as the budget of broadcasts lets a node flush during a repair of half a second, as on a LAN.</summary>
    public const int Width = 1_024;

    private readonly BitArray _arrived = new(Width);

    /// <summary>The highest sequence that has arrived; 0 if none has.</summary>
    public ulong Highest { get; private set; }

    public bool Contains(ulong sequence) => sequence <= Highest && (Highest - sequence >= Width || _arrived[IndexOf(sequence)]);

    public void Add(ulong sequence)
    {
        // The skipped numbers reuse the bits of the numbers that leave the window.
        var skipped = sequence > Highest ? Math.Min(sequence - Highest - 1, Width) : 0;
        for (var back = 1UL; back <= skipped; back++)
        {
            _arrived[IndexOf(sequence - back)] = false;
        }

        Highest = Math.Max(Highest, sequence);
        if (Highest - sequence < Width)
        {
            _arrived[IndexOf(sequence)] = true;
        }
    }

    private static int IndexOf(ulong sequence) => (int)(sequence % Width);
}
