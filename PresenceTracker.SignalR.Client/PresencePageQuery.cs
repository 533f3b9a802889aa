namespace PresenceTracker;

/// <summary>Selects the users that a client's page shows. Immutable.</summary>
public sealed record PresencePageQuery
{
    /// <summary>The number of matching users to skip; zero or more. Default: 0.</summary>
    public int Offset { get; init; }

    /// <summary>The maximum number of users, from 1 to 500. Default: 50.</summary>
    public int Limit { get; init; } = 50;

    /// <summary>
    /// Selects the users whose field in the server's <c>SortBy</c> option starts with this text, ignoring case and accents. At most 256
    /// characters. Null or empty selects all.
    /// </summary>
    public string? Prefix { get; init; }

    /// <summary>
    /// Selects the first 100 users in whose <c>SortBy</c> field each word of this text begins a word, ignoring case and accents. For
    /// example, "doe j" finds Jane Doe. At most 256 characters. Null or blank selects all.
    /// </summary>
    public string? Search { get; init; }

    /// <summary>Selects the users whose field in the server's <c>GroupBy</c> option has this value. Null or empty selects all.</summary>
    public string? Group { get; init; }

    /// <summary>
    /// Whether the page keeps its users when others join or leave above it. The offset of the result then changes instead. A page at offset
    /// zero stays at the top. Default: false.
    /// </summary>
    public bool KeepPlace { get; init; }
}
