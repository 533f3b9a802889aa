using System.Buffers;
using System.Runtime.CompilerServices;

namespace PresenceTracker.SignalR.Phoenix;

/// <summary>
/// A reusable buffer that grows by small segments. One that doubles would put several times the size of a large list on the large object
/// heap, which only a full garbage collection frees.
/// </summary>
/// <param name="firstBytes">The size of the segment that is reused.</param>
internal sealed class SegmentBuffer(int firstBytes = 16 * 1024) : IBufferWriter<byte>
{
    private const int SegmentBytes = 64 * 1024;

    private readonly List<ArraySegment<byte>> _filled = [];
    private byte[] _current = GC.AllocateUninitializedArray<byte>(firstBytes);
    private int _filledBytes;
    private int _used;

    public int Length => checked(_filledBytes + _used);

    public void Advance(int count) => _used += count;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return _current.AsSpan(_used);
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return _current.AsMemory(_used);
    }

    // Inlined, so that the JIT compiler turns the copy of a literal into a few stores.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(GetSpan(bytes.Length));
        _used += bytes.Length;
    }

    /// <summary>Like <see cref="Take"/>, but avoids the copy where it can. The result is valid until the next write.</summary>
    public ReadOnlyMemory<byte> Drain()
    {
        if (_filled.Count > 0)
            return Take();

        var written = _current.AsMemory(0, _used);
        _used = 0;
        return written;
    }

    /// <summary>Returns what has been written, and empties the buffer.</summary>
    public byte[] Take()
    {
        var all = GC.AllocateUninitializedArray<byte>(Length);
        var length = 0;
        foreach (var segment in _filled)
        {
            segment.CopyTo(all, length);
            length += segment.Count;
        }

        _current.AsSpan(0, _used).CopyTo(all.AsSpan(length));
        (_current, _filledBytes, _used) = (_filled is [var first, ..] ? first.Array! : _current, 0, 0);
        _filled.Clear();
        return all;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Reserve(int bytes)
    {
        if (_current.Length - _used < Math.Max(bytes, 1))
            AddSegment(bytes);
    }

    private void AddSegment(int bytesMin)
    {
        _filled.Add(new(_current, 0, _used));
        (_filledBytes, _used) = (Length, 0);
        _current = GC.AllocateUninitializedArray<byte>(Math.Max(bytesMin, SegmentBytes));
    }
}
