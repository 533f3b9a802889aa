using System.Globalization;
using Microsoft.AspNetCore.Http.HttpResults;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>The cluster as this node sees it.</summary>
internal static class NodeEndpoints
{
    public static async Task<Ok<NodeList>> GetAsync(Tracker tracker, ApiRequest request)
    {
        // The counts exclude users who must appear offline to the caller. Anonymous callers skip that lookup, because monitoring needs this
        // route even while the authorizer's database is down.
        var hidden = request.Caller.UserId is null ? HiddenKeys.None : await request.HiddenKeysAsync().ConfigureAwait(false);
        var hiddenByNode = hidden.SelectMany(key => tracker.GetByKey(key)).ToLookup(presence => presence.Node.Address);
        var nodes = tracker
            .Nodes.Select(NodeEntry.From)
            .Select(node => node with { Presences = Math.Max(0, node.Presences - hiddenByNode[node.Address].Count()) });
        return TypedResults.Ok(new NodeList(tracker.Self.Address, [.. nodes]));
    }
}

/// <param name="Self">The address of the responding node.</param>
internal sealed record NodeList(string Self, IReadOnlyList<NodeEntry> Nodes);

/// <summary>The status of one node, as the responding node sees it.</summary>
/// <param name="Incarnation">
/// Distinguishes successive instances of the node at one address: a counter and the random id of its process.
/// </param>
/// <param name="State">up, suspect or down.</param>
/// <param name="LinkBroken">Whether the node does not respond to this node although it is not down.</param>
/// <param name="Overloaded">Whether the node is short of CPU, threads or memory.</param>
/// <param name="Contexts">By shard, how many operations of the node have been applied here.</param>
/// <param name="Lag">Operations of the node that are known of here and not yet applied.</param>
/// <param name="Presences">Presences of the node that are listed here.</param>
/// <param name="Memory">The memory use of the node's process in bytes; null if the node does not report it.</param>
/// <param name="Sent">The traffic from the responding node to this node.</param>
/// <param name="Received">The traffic from this node to the responding node.</param>
internal sealed record NodeEntry(
    string Address,
    string Incarnation,
    bool Self,
    string State,
    bool LinkBroken,
    bool Overloaded,
    IReadOnlyList<ulong> Contexts,
    ulong Lag,
    long Presences,
    long? Memory,
    NodeTraffic Sent,
    NodeTraffic Received
)
{
    public static NodeEntry From(NodeStatus status)
    {
        var incarnation = status.Node.Incarnation;
        return new NodeEntry(
            status.Node.Address,
            string.Create(CultureInfo.InvariantCulture, $"{incarnation.Counter}-{incarnation.ProcessId:x16}"),
            status.IsSelf,
            status.State.ToString().ToLowerInvariant(),
            status.IsLinkBroken,
            status.IsOverloaded,
            status.Contexts,
            status.Lag,
            status.PresenceCount,
            status.MemoryBytes,
            status.Sent,
            status.Received
        );
    }
}
