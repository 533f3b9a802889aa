namespace PresenceTracker.Simulator.Checkers;

/// <summary>Checks that no node lists a key again after it has gone. The workload must not track or show a key a second time.</summary>
/// <param name="applies">Whether the rule applies to this node and key. It does not if a crash can lose the key.</param>
internal sealed class ComebackChecker(Func<SimulatedNode, string, bool> applies) : Checker
{
    private readonly LookupTable<(ulong Process, string Key), MonotonicTime> _goneAt = new();

    public override string Rule => "a key that has gone does not come back";

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var diff in batch.Diffs)
        {
            foreach (var key in diff.KeysJoined)
            {
                if (_goneAt.TryGet((node.ProcessId, key), out var goneAt) && applies(node, key))
                    throw Violation($"{node} lists {diff.After.GetByKey(key)[0]}, whose key went at {goneAt}");
            }

            foreach (var key in diff.KeysLeft)
                _goneAt[(node.ProcessId, key)] = node.Cluster.Events.Now;
        }
    }
}
