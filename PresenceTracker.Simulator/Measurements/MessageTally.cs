namespace PresenceTracker.Simulator.Measurements;

/// <summary>Counts messages and their bytes by message type.</summary>
internal sealed class MessageTally
{
    private readonly SortedDictionary<string, (long Messages, long Bytes)> _byKind = new(StringComparer.Ordinal);

    public long Messages { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>The type names of the counted messages, sorted.</summary>
    public IEnumerable<string> Kinds => _byKind.Keys;

    /// <param name="bytes">The estimate from <see cref="Network.MessageSize"/>.</param>
    public void Add(object message, int bytes)
    {
        Messages++;
        Bytes += bytes;
        var kind = message.GetType().Name;
        var (messages, sum) = _byKind.GetValueOrDefault(kind);
        _byKind[kind] = (messages + 1, sum + bytes);
    }

    public long Of(params IEnumerable<string> kinds) => kinds.Sum(kind => _byKind.GetValueOrDefault(kind).Messages);

    public long BytesOf(params IEnumerable<string> kinds) => kinds.Sum(kind => _byKind.GetValueOrDefault(kind).Bytes);

    public void Clear()
    {
        _byKind.Clear();
        Messages = 0;
        Bytes = 0;
    }
}
