using System.Runtime.InteropServices;

namespace PresenceTracker.Views;

/// <summary>
/// Computes the changes for viewers (subscribers) that watch selected keys of one topic, such as a friends list. They are indexed by key,
/// so that a change visits only the viewers of that key. A row is one key's presences, and is empty if the key is hidden from the viewer,
/// like a blocked user. <c>AdvanceAsync</c> moves the viewers together from one topic state to the next. <c>RefreshAsync</c> serves those
/// that are new or whose hidden keys have changed, possibly from a later state. The caller then sets their <c>StateAhead</c> to it, and
/// <c>AdvanceAsync</c> skips them. When the others reach that state, the caller refreshes these viewers again and clears it.
/// </summary>
internal sealed class KeysViewerIndex : IViewerIndex
{
    private readonly Dictionary<string, (string Key, HashSet<Viewer> Viewers)> _byKey = [];

    /// <summary>A viewer without <c>AppliedHiddenKeys</c> is new: it is indexed, and gets its whole view (a reset).</summary>
    public ValueTask RefreshAsync(Viewer[] viewers, TopicView before, TopicView after, ViewDeliveries deliveries)
    {
        foreach (var viewer in viewers)
        {
            var (wasHidden, hidden) = (viewer.AppliedHiddenKeys, viewer.CurrentHiddenKeys);
            if (wasHidden is null)
                Add(viewer);

            var rows = viewer.Query.Keys.Select(key => new RowChange(
                key,
                Before: wasHidden is null || wasHidden.Contains(key) ? default : (viewer.StateAhead ?? before).GetByKey(key),
                After: hidden.Contains(key) ? default : after.GetByKey(key)
            ));
            deliveries.Add(viewer, deliveries.Intern(new() { IsReset = wasHidden is null, Rows = [.. rows.Where(row => !row.IsEmpty)] }));
            viewer.AppliedHiddenKeys = hidden;
        }

        return ValueTask.CompletedTask;
    }

    public ValueTask AdvanceAsync(TopicView before, TopicView after, ViewDeliveries deliveries)
    {
        Dictionary<Viewer, List<RowChange>> affected = [];
        foreach (var key in after.KeysChangedSince(before).Where(_byKey.ContainsKey))
        {
            var row = new RowChange(key, before.GetByKey(key), after.GetByKey(key));
            if (row.IsEmpty)
                continue;

            foreach (var viewer in _byKey[key].Viewers)
            {
                if (viewer.StateAhead is null && !viewer.AppliedHiddenKeys!.Contains(key))
                    (CollectionsMarshal.GetValueRefOrAddDefault(affected, viewer, out _) ??= new(capacity: 1)).Add(row);
            }
        }

        foreach (var (viewer, rows) in affected)
            deliveries.Add(viewer, deliveries.Intern(new() { Rows = [.. rows] }));
        return ValueTask.CompletedTask;
    }

    public void Remove(Viewer viewer)
    {
        foreach (var key in viewer.Query.Keys)
        {
            if (_byKey.TryGetValue(key, out var watched) && watched.Viewers.Remove(viewer) && watched.Viewers.Count == 0)
                _byKey.Remove(key);
        }
    }

    private void Add(Viewer viewer)
    {
        foreach (ref var key in viewer.Query.Keys.AsSpan())
        {
            if (!_byKey.TryGetValue(key, out var watched))
                _byKey[key] = watched = (key, []);
            watched.Viewers.Add(viewer);

            // Keep one string for each key, instead of a copy from every client that watches it.
            key = watched.Key;
        }
    }
}
