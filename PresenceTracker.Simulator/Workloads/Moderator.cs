namespace PresenceTracker.Simulator.Workloads;

/// <summary>Removes or refreshes clients' presences through random nodes, which forward the request to the holders.</summary>
internal sealed class Moderator(SimulatedCluster cluster, Prng prng)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>Republishes the client's presences under new refs.</summary>
    public void Refresh(Client client) => Ask(client, HolderAction.Refresh);

    /// <summary>
    /// Removes the client's presences. Retries until they are gone, because a request can be lost or reach a node with an incomplete list.
    /// </summary>
    public void Remove(Client client)
    {
        client.MarkRemoved();
        AskToRemove(client, prng.Chance(0.5) ? HolderAction.Remove : HolderAction.Disconnect);
    }

    private void AskToRemove(Client client, HolderAction action)
    {
        if (!client.Node.IsAlive || !cluster.Truth.IdsOf(client.Node).Any(id => id.Owner == client.Owner.Id))
            return;

        if (prng.Chance(0.5))
            cluster.Workload.AnyNode()?.Forwarding.RemoveOwner(client.Owner.Id, disconnects: action == HolderAction.Disconnect);
        else
            Ask(client, action);
        cluster.Events.After(RetryInterval, () => AskToRemove(client, action));
    }

    private void Ask(Client client, HolderAction action) => cluster.Workload.AnyNode()?.Forwarding.Order(action, client.Owner.Id);
}
