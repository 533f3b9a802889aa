namespace PresenceTracker.Benchmarks.Http;

/// <summary>The options of the HTTP benchmarks.</summary>
/// <param name="Seconds">The duration of one load with wrk.</param>
/// <param name="Rounds">How often each system gets each load.</param>
internal sealed record HttpSetup(HttpMode[] Modes, int Seconds, int Rounds)
{
    public const int SecondsDefault = 2;
    public const int RoundsDefault = 5;

    public HttpMeta Meta { get; init; }

    /// <summary>The key that the standalone servers require; null for none. The application over Redis ignores it.</summary>
    public string? ApiKey { get; init; }

    /// <summary>The Host's DLL; null to publish it.</summary>
    public string? Host { get; init; }

    /// <summary>The DLL of a second build of the Host to compare with, if any.</summary>
    public string? OtherHost { get; init; }

    /// <summary>Whether to also measure servers that each have a SQLite store, as they do by default.</summary>
    public bool WithStore { get; init; }

    /// <summary>The meta up to the value of its last field, a number that an update changes.</summary>
    public string MetaStart => $$"""{"name": "Ann Example", "device": "phone", {{(Meta == HttpMeta.Large ? LargeField : "")}}"level": """;

    private static string LargeField => $"\"about\": \"{string.Concat(Enumerable.Repeat(@"Un caf\u00e9, s'il vous pla\u00eet. ", 55))}\", ";
}
