using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// The steps of a removal by key or owner, or of a kick. <see cref="EndListed"/> acts at once on what this node lists, and
/// <see cref="EndUnlisted"/> on what its peers have just tracked. Run both at the same time, so that a silent node delays neither.
/// </summary>
internal sealed class RemovalSteps
{
    private readonly WriteSteps _node;
    private readonly HolderCall _call;
    private readonly string? _topic;
    private readonly Func<IEnumerable<Presence>> _find;
    private readonly List<Presence> _listed;

    // Each iterator changes only its own fields, because they can run on different threads.
    private readonly List<(Presence Presence, TrackResult? Result)> _ofListed = [];
    private readonly List<(Presence Presence, TrackResult? Result)> _ofUnlisted = [];
    private readonly LookupTable<(PresenceId Id, string Address), bool> _found = new();
    private readonly List<NodeId> _behind = [];

    /// <param name="call">The action, without ids.</param>
    /// <param name="topic">The topic of the presences; null if they can be in any.</param>
    /// <param name="find">Returns the matching presences that this node lists now.</param>
    public RemovalSteps(WriteSteps node, HolderCall call, string? topic, Func<IEnumerable<Presence>> find)
    {
        (_node, _call, _topic, _find) = (node, call with { Began = node.Clock.Next() }, topic, find);
        _listed = [.. find()];
        _listed.ForEach(presence => _found[KeyOf(presence)] = true);
    }

    /// <summary>Read it after both iterators have ended.</summary>
    public (int Count, List<NodeId> Unanswered) Outcome => OutcomeOf([.. _ofListed, .. _ofUnlisted], _behind);

    /// <param name="asked">The presences whose holders were called, each with its result: null if the holder has not answered.</param>
    /// <param name="behind">The peers that the call has waited for in vain. If it has ended nothing, they may hold what it meant.</param>
    public static (int Count, List<NodeId> Unanswered) OutcomeOf(List<(Presence Presence, TrackResult? Result)> asked, List<NodeId> behind)
    {
        // A presence that is no longer tracked, or a lease that was renewed after the call began, does not count.
        var count = asked.Count(one => one.Result is { Status: not (TrackStatus.NotTracked or TrackStatus.AlreadyTracked) });
        var silent = asked.Where(one => one.Result is null).Select(one => one.Presence.Node).Concat(count == 0 ? behind : []);
        return (count, [.. silent.DistinctBy(node => node.Address)]);
    }

    /// <summary>Whether the node holds a listed presence, or is not known to be unreachable.</summary>
    public bool WaitsFor(NodeId node) =>
        _node.IsSelf(node) || !_node.Unresponsive.IsUnreachable(node) || _listed.Exists(presence => presence.Node == node);

    /// <param name="first">Further presences, which are sent before the others.</param>
    public IEnumerable<WriteStep> EndListed(IEnumerable<Presence> first) => End([.. first, .. _listed], _ofListed);

    public IEnumerable<WriteStep> EndUnlisted()
    {
        foreach (var catchUp in CatchUpRequest.Steps(_node.Unresponsive, _topic is null ? null : [_topic]))
        {
            yield return catchUp;
            _behind.AddRange(catchUp.Behind);
            if (catchUp.Reached.Count == 0)
                continue;

            // What a peer tracks after its catch-up follows the call, and stays. An earlier lease can have moved to any node.
            var earlier = _find().Where(presence => catchUp.Reached.Contains(presence.Node) || IsEarlierLease(presence));
            var unasked = earlier.Where(presence => !_found.Contains(KeyOf(presence))).ToList();
            unasked.ForEach(presence => _found[KeyOf(presence)] = true);
            foreach (var step in End(unasked, _ofUnlisted))
                yield return step;
        }
    }

    private static (PresenceId, string) KeyOf(Presence presence) => (presence.Id, presence.Node.Address);

    private bool IsEarlierLease(Presence presence) => presence.Term > 0 && presence.Stamps.Renewal < _call.Began;

    private IEnumerable<WriteStep> End(List<Presence> presences, List<(Presence, TrackResult?)> outcomes)
    {
        var results = new TrackResult?[presences.Count];
        foreach (var step in _node.CallHolders(_call, presences, results))
            yield return step;
        outcomes.AddRange(presences.Zip(results));
    }
}
