namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Joins consecutive deltas of a replica into one, so that a receiver applies and publishes them as one batch. The result is a delta group
/// (Almeida, Shoker and Baquero, "Delta State Replicated Data Types", 2018). It is never larger than its parts together.
/// </summary>
internal static class DeltaGroups
{
    /// <param name="deltas">Of any replicas. Those of one replica are in order, but may have gaps, which are kept.</param>
    public static ReplicaChanges[] Join(List<ReplicaChanges> deltas)
    {
        if (deltas is [var only])
            return [only];

        List<List<ReplicaChanges>> groups = [];
        foreach (var delta in deltas)
        {
            var index = groups.Count - 1;
            while (index >= 0 && !IsContinuedBy(groups[index][^1], delta))
                index--;

            if (index < 0)
                groups.Add([delta]);
            else
                groups[index].Add(delta);
        }

        return [.. groups.Select(group => group is [var single] ? single : JoinConsecutive(group))];
    }

    private static bool IsContinuedBy(ReplicaChanges earlier, ReplicaChanges later) =>
        earlier.To == later.From && earlier.Replica == later.Replica;

    private static ReplicaChanges JoinConsecutive(List<ReplicaChanges> group)
    {
        var from = group[0].From;
        var removals = ImmutableArray.CreateBuilder<Removal>(group.Sum(static delta => delta.Removals.Length));
        group.ForEach(delta => removals.AddRange(delta.Removals));

        // Most removals end an entry from before the group.
        SortedSet<ulong> removed = [.. removals.Select(static removal => removal.Removed).Where(dot => dot > from)];
        var entries = ImmutableArray.CreateBuilder<Presence>(group.Sum(static delta => delta.Entries.Length));
        foreach (var delta in group)
        {
            foreach (var entry in delta.Entries)
            {
                if (!removed.Contains(entry.Dot))
                    entries.Add(entry);
            }
        }

        return group[^1] with
        {
            From = from,
            Entries = entries.DrainToImmutable(),
            Removals = removals.MoveToImmutable(),
        };
    }
}
