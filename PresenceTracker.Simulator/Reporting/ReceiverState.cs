namespace PresenceTracker.Simulator.Reporting;

/// <summary>
/// The records of a receiver that follows the manual of release 0.2.0. It skips known ids, keeps the latest key change of each topic and
/// key, and on a reset closes every session that began earlier. Times are Unix milliseconds.
/// </summary>
internal sealed class ReceiverState
{
    private readonly SortedSet<string> _ids = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, (long At, long? OnlineSince)> _keys = new(StringComparer.Ordinal);

    /// <summary>The online keys, as <see cref="NameOf"/> writes them.</summary>
    public IEnumerable<string> Online => _keys.Where(key => key.Value.OnlineSince is not null).Select(key => key.Key);

    public static string NameOf(string topic, string key) => $"{topic}/{key}";

    /// <param name="came">Null if the event has no key change.</param>
    /// <returns>Whether the event is now the last key change of its key.</returns>
    public bool Apply(string id, string name, bool? came, long at)
    {
        if (!_ids.Add(id) || came is null)
            return false;
        if (_keys.TryGetValue(name, out var last) && at < last.At)
            return false;

        _keys[name] = (at, came.Value ? last.OnlineSince ?? at : null);
        return true;
    }

    /// <returns>The keys whose sessions were closed.</returns>
    public List<string> Reset(string id, long at)
    {
        if (!_ids.Add(id))
            return [];

        var closed = _keys.Where(key => key.Value.OnlineSince < at).Select(key => key.Key).ToList();
        closed.ForEach(name => _keys[name] = (_keys[name].At, null));
        return closed;
    }
}
