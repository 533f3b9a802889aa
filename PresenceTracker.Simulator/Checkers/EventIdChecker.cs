namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// A receiver skips known ids. So an id names one change of one presence, and is not used again once a node has reported the
/// opposite change.
/// </summary>
internal sealed class EventIdChecker : Checker
{
    private readonly SortedDictionary<string, string> _changeById = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _timeBySenderAndId = new(StringComparer.Ordinal);

    public override string Rule => "no event id is used for two different events";

    public override void Reported(SimulatedNode node, KeyEvent report)
    {
        var (id, presence) = (report.Change.Id, report.Change.Presence);
        var change = $"{report.Change.Kind} {presence.Topic}/{presence.Key} {presence.Ref}";
        if (!_changeById.TryAdd(id, change) && _changeById[id] != change)
            throw Violation($"{id} names {_changeById[id]} and {change}");

        // A node sees each change once. If it saw the same change at two times, the presence left and returned in between.
        var sent = $"{node} {id}";
        if (!_timeBySenderAndId.TryAdd(sent, report.At) && _timeBySenderAndId[sent] != report.At)
        {
            throw Violation($"{node} has used {id} ({report.Change}) at {_timeBySenderAndId[sent]} and at {report.At}");
        }
    }
}
