using PresenceTracker.SignalR.Enrichment;

namespace PresenceTracker.Tests.SignalR.Enrichment;

/// <summary>An enricher with a replaceable implementation, which records its calls.</summary>
internal sealed class ScriptedEnricher : IPresenceEnricher
{
    private readonly ConcurrentQueue<string> _asked = new();

    /// <summary>The current implementation. By default, every key except "nobody" gets its uppercase form as its name.</summary>
    public Func<IReadOnlyCollection<string>, CancellationToken, ValueTask<IReadOnlyDictionary<string, Meta>>> Answer { get; set; } =
        (keys, _) => new(Names(keys));

    /// <summary>The calls so far, each formatted as the topic followed by its sorted keys.</summary>
    public IEnumerable<string> Asked => _asked;

    public static IReadOnlyDictionary<string, Meta> Names(IEnumerable<string> keys) =>
        keys.Where(key => key != "nobody").ToDictionary(key => key, key => Metas.From(new { name = key.ToUpperInvariant(), metas = "no" }));

    public ValueTask<IReadOnlyDictionary<string, Meta>> FetchAsync(
        string topic,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    )
    {
        _asked.Enqueue($"{topic}: {string.Join(' ', keys.Order(StringComparer.Ordinal))}");
        return Answer(keys, cancellationToken);
    }
}
