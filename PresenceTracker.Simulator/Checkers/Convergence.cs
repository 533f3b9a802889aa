namespace PresenceTracker.Simulator.Checkers;

/// <summary>Checks whether every node is ready, sees all others as up, and lists exactly the presences that clients have tracked.</summary>
internal static class Convergence
{
    /// <param name="readers">The nodes whose lists to compare, or null for all.</param>
    /// <returns>A description of the first difference, or null if the cluster has converged.</returns>
    public static string? Missing(SimulatedCluster cluster, IEnumerable<SimulatedNode>? readers = null)
    {
        var nodes = cluster.Running.ToList();
        var expected = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var node in nodes)
        {
            if (!node.IsReady || cluster.Workload.IsBusy(node))
            {
                return $"{node} is {(node.IsReady ? "still answering" : "not ready")}";
            }

            if (MissingMember(node, nodes) is { } member)
            {
                return member;
            }

            foreach (var (id, meta) in cluster.Workload.ExpectedOf(node))
            {
                expected.Add(Line(cluster.Truth.RefOf(node, id) ?? "untracked", id, meta));
            }
        }

        foreach (var lease in cluster.Workload.Leases)
        {
            var refs = nodes.Select(node => cluster.Truth.RefOf(node, lease.Id)).OfType<string>().ToList();
            if (refs.Count != 1)
            {
                return $"{lease.Id} is held by {refs.Count} nodes: {string.Join(", ", refs)}";
            }

            expected.Add(Line(refs[0], lease.Id, lease.Meta));
        }

        return LoginChecker.ExceededLimit(cluster)
            ?? AttemptChecker.OutdatedConnection(cluster)
            ?? (readers ?? nodes).Select(node => MissingPresence(node, expected)).FirstOrDefault(missing => missing is not null);
    }

    /// <summary>Describes a stopped node that another node has not marked down yet. Returns null if there is none.</summary>
    public static string? UndetectedFailure(SimulatedCluster cluster)
    {
        var running = new SortedSet<NodeId>(cluster.Running.Select(node => node.Directory.Self));
        return (
            from node in cluster.Running
            from known in node.Directory.Nodes
            where known.State != MemberState.Down && !running.Contains(known.Record.Node)
            select $"{node} holds {known.Record.Node} as {known.State}"
        ).FirstOrDefault();
    }

    /// <summary>Describes a presence that a node still holds for a departed node. Returns null if there is none.</summary>
    public static string? HeldPresence(SimulatedCluster cluster) =>
        (
            from node in cluster.Running
            from presence in node.Shards.SelectMany(shard => shard.View.AllTopics).SelectMany(view => view)
            where presence.LeaveGrace != Workload.LongGrace && IsHeld(node, presence)
            select $"{node} still lists {presence}"
        ).FirstOrDefault();

    /// <summary>Describes a running node that another node does not see as up. Returns null if there is none.</summary>
    public static string? FalseSuspicion(SimulatedCluster cluster)
    {
        var nodes = cluster.Running.ToList();
        return nodes.Select(node => MissingMember(node, nodes)).FirstOrDefault(member => member is not null);
    }

    /// <summary>
    /// Describes a restarted shard whose new epoch another node does not know yet. Returns null if there is none. Comparing lists would
    /// miss this if the shard is empty.
    /// </summary>
    public static string? UnknownReplica(SimulatedCluster cluster)
    {
        var living = cluster.Running.SelectMany(node => node.Shards).Select(shard => shard.Core.Self).ToList();
        return (
            from node in cluster.Running
            from replica in living.Except(node.Shards.SelectMany(shard => shard.Core.Set.Replicas.Ids))
            select $"{node} does not know the replica {replica}"
        ).FirstOrDefault();
    }

    private static string? MissingMember(SimulatedNode node, List<SimulatedNode> nodes)
    {
        foreach (var other in nodes.Where(other => other != node))
        {
            if (!node.Directory.Nodes.Any(known => known.Record.Node == other.Directory.Self && known.State == MemberState.Up))
            {
                return $"{node} does not hold {other} ({other.Directory.Self}) as up, but "
                    + string.Join(", ", node.Directory.Nodes.Select(known => $"{known.Record.Node} as {known.State}"));
            }
        }

        return null;
    }

    private static bool IsHeld(SimulatedNode node, Presence presence) =>
        presence is { Term: 0, LeaveGrace.Ticks: > 0, Node.Incarnation.ProcessId: var process }
        && !node.Cluster.Running.Any(other => other.ProcessId == process)
        && !node.Directory.Nodes.Any(known => known.State != MemberState.Down && known.Record.Node == presence.Node);

    private static string? MissingPresence(SimulatedNode node, SortedSet<string> expected)
    {
        // Ignore a stopped process's presences that are held, or still in their long leave grace. HoldChecker bounds their time. Active
        // leases are the exception, because another node must have taken them over.
        var running = new SortedSet<ulong>(node.Cluster.Running.Select(other => other.ProcessId));
        var listed = node
            .Shards.SelectMany(shard => shard.View.AllTopics)
            .SelectMany(view => view)
            .Where(presence => presence.Topic != SimulatedReporter.RegistryTopic && !IsHeld(node, presence))
            .Where(presence =>
                presence.LeaveGrace != Workload.LongGrace
                || running.Contains(presence.Node.Incarnation.ProcessId)
                || node.Cluster.Workload.Leases.Any(lease => lease.Id == presence.Id)
            )
            .Select(presence => Line(presence.Ref, presence.Id, presence.Meta))
            .ToList();
        return ListDifference.Of(node.Name, expected, listed);
    }

    private static string Line(string @ref, PresenceId id, Meta meta) => $"{@ref} {id.Topic}/{id.Key} {id.Owner} {meta}";
}

/// <summary>Compares a node's list with the expected list.</summary>
internal static class ListDifference
{
    /// <param name="expected">One line per presence.</param>
    /// <returns>A description of the difference, or null if the node lists each expected presence once and nothing else.</returns>
    public static string? Of(string nodeName, SortedSet<string> expected, IReadOnlyCollection<string> listed)
    {
        var repeated = listed
            .GroupBy(line => line, StringComparer.Ordinal)
            .Where(group => group.Count() > 1)
            .Select(group => group.Key)
            .ToList();
        if (repeated.Count > 0)
            return $"{nodeName} lists more than once [{string.Join("; ", repeated)}]";
        return expected.SetEquals(listed)
            ? null
            : $"{nodeName} lacks [{string.Join("; ", expected.Except(listed))}] and wrongly lists "
                + $"[{string.Join("; ", listed.Except(expected))}]";
    }
}
