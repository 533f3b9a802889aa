using System.Buffers;

namespace PresenceTracker.SignalR.Phoenix;

/// <summary>
/// A reusable buffer that grows by small segments. One that doubles would put several times the size of a large list on the large object
/// heap, which only a full garbage collection frees.
/// </summary>
internal sealed class SegmentBuffer : IBufferWriter<byte>
{
    private const int FirstBytes = 16 * 1024;
    private const int SegmentBytes = 64 * 1024;

    private readonly byte[] _first = new byte[FirstBytes];
    private readonly List<ReadOnlyMemory<byte>> _filled = [];
    private byte[]? _later;
    private int _filledBytes;
    private int _used;

    private byte[] Current => _later ?? _first;

    public void Advance(int count) => _used += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (Current.Length - _used < Math.Max(sizeHint, 1))
        {
            _filled.Add(Current.AsMemory(0, _used));
            _filledBytes = checked(_filledBytes + _used);
            (_later, _used) = (GC.AllocateUninitializedArray<byte>(Math.Max(sizeHint, SegmentBytes)), 0);
        }

        return Current.AsMemory(_used);
    }

    /// <summary>Returns what has been written, and empties the buffer.</summary>
    public byte[] Take()
    {
        var all = GC.AllocateUninitializedArray<byte>(checked(_filledBytes + _used));
        var length = 0;
        foreach (var segment in _filled)
        {
            segment.Span.CopyTo(all.AsSpan(length));
            length += segment.Length;
        }

        Current.AsSpan(0, _used).CopyTo(all.AsSpan(length));
        _filled.Clear();
        (_later, _filledBytes, _used) = (null, 0, 0);
        return all;
    }
}
