using System.Diagnostics.CodeAnalysis;

namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// Remembers removed nodes, one record for each address. Deviation: the SWIM paper forgets a failed member immediately, so a message that
/// is still in flight brings the member back. These records keep it out for as long as a late message, or a node that was partitioned,
/// can bring stale updates.
/// </summary>
/// <remarks>An incarnation is one run of a process. It refutes its removal with a refutation number above the recorded one.</remarks>
internal sealed class RemovalRecords(int recordsMax, TimeSpan lifetime)
{
    private readonly SortedDictionary<string, RemovalRecord> _byAddress = new(StringComparer.Ordinal);
    private readonly SortedSet<RemovalRecord> _byAge = new(Comparer<RemovalRecord>.Create(CompareAge));

    /// <summary>All records, in address order.</summary>
    public IEnumerable<RemovalRecord> All => _byAddress.Values;

    public bool TryGet(string address, [MaybeNullWhen(false)] out RemovalRecord record) => _byAddress.TryGetValue(address, out record);

    /// <summary>Adds the record, unless the address already has a record with a higher (incarnation, refutation).</summary>
    public void Add(RemovalRecord record)
    {
        if (_byAddress.TryGetValue(record.Node.Address, out var known))
        {
            if ((known.Node.Incarnation, known.Refutation).CompareTo((record.Node.Incarnation, record.Refutation)) > 0)
                return;
            _byAge.Remove(known);
        }
        else if (_byAddress.Count == recordsMax)
        {
            Forget(_byAge.Min!);
        }

        _byAddress[record.Node.Address] = record;
        _byAge.Add(record);
    }

    public void Expire(MonotonicTime now)
    {
        while (_byAge.Min is { } oldest && now - oldest.At >= lifetime)
        {
            Forget(oldest);
        }
    }

    private static int CompareAge(RemovalRecord left, RemovalRecord right)
    {
        var byTime = left.At.CompareTo(right.At);
        return byTime != 0 ? byTime : string.CompareOrdinal(left.Node.Address, right.Node.Address);
    }

    private void Forget(RemovalRecord record)
    {
        _byAddress.Remove(record.Node.Address);
        _byAge.Remove(record);
    }
}

/// <summary>Records that an incarnation was removed, so that this node does not mistake its old messages for new ones.</summary>
/// <param name="Refutation">
/// The highest refutation at which the incarnation counts as removed; <see cref="Permanent"/> after a graceful leave.
/// </param>
internal sealed record RemovalRecord(NodeId Node, ulong Refutation, LeaveReason Reason, MonotonicTime At)
{
    /// <summary>An incarnation that has announced its own leave cannot refute its removal.</summary>
    public const ulong Permanent = ulong.MaxValue;
}
