using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Nodes;

namespace PresenceTracker.Tests.Support;

/// <summary>Builds a topic's list from its diffs alone, as a subscriber would, and records any difference from the real list.</summary>
internal sealed class TopicDiffChecker
{
    // A full comparison is slow for a large topic, so most steps compare only the counts.
    private const int StepsBetweenComparisons = 64;
    private const int SmallTopic = 64;
    private const int ErrorsMax = 20;

    private readonly Subscriber _reader;
    private readonly List<string> _errors = [];
    private ulong _version;

    public TopicDiffChecker(TopicView snapshot)
    {
        _reader = new Subscriber(snapshot.Topic);
        _reader.Begin(snapshot);
        _version = snapshot.Version;
    }

    public IReadOnlyList<string> Errors => _errors;

    public int Presences => _reader.Count;

    public int Diffs { get; private set; }

    public void Apply(TopicDiff diff)
    {
        Diffs++;
        var view = diff.After;
        if (view.Version <= _version)
        {
            AddError($"the diff to version {view.Version} follows that to {_version}");
        }

        foreach (var change in diff.Events)
        {
            Apply(change);
        }

        _version = view.Version;
        if (
            (view.MetaCount != _reader.Count || view.MetaCount <= SmallTopic || Diffs % StepsBetweenComparisons == 0)
            && DifferenceFrom(view) is { } difference
        )
        {
            AddError($"at version {_version}: {difference}");
        }
    }

    /// <returns>A description of the difference, or null if the list built from the diffs matches the view.</returns>
    public string? DifferenceFrom(TopicView view)
    {
        var listed = view.Select(presence => presence.Ref).ToHashSet(StringComparer.Ordinal);
        var missing = view.Where(presence => !_reader.Contains(presence)).ToList();
        var surplus = _reader.Presences.Where(presence => !listed.Contains(presence.Ref)).ToList();
        return missing.Count + surplus.Count == 0 && listed.Count == view.MetaCount
            ? null
            : $"{_reader.Topic}: of {view.MetaCount} listed, {listed.Count} by their refs, {missing.Count} are missing from the diffs, and "
                + $"{surplus.Count} are only in the diffs: {string.Join("; ", missing.Concat(surplus).Take(5))}";
    }

    private void Apply(PresenceEvent change)
    {
        var before = change.Previous ?? change.Presence;
        if (change.Kind != PresenceEventKind.Joined && !_reader.Contains(before))
        {
            AddError($"{change.Kind} of {before}, which is not there");
            if (_reader.Presences.All(known => known.Ref != before.Ref))
            {
                // Continue as if the presence had been listed, so that one error does not cause more.
                if (change.Kind == PresenceEventKind.Left)
                    return;
                change = PresenceEvent.Joined(change.Presence);
            }
        }

        try
        {
            _reader.Apply(change);
        }
        catch (CheckFailedException violation)
        {
            AddError(violation.Message);
        }
    }

    private void AddError(string error)
    {
        if (_errors.Count < ErrorsMax)
        {
            _errors.Add($"{_reader.Topic}, diff {Diffs}: {error}");
        }
    }
}
