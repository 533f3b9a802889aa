namespace PresenceTracker.Benchmarks.Http;

/// <summary>The requests of one row of the HTTP benchmarks. requests.lua uses these names.</summary>
internal enum HttpMode
{
    ListRoom,
    ListHall,
    Renew,
    Update,
    Churn,
    BulkNew,
    BulkRenew,
}

/// <summary>The metas of the HTTP benchmarks.</summary>
internal enum HttpMeta
{
    /// <summary>Three fields, with the spaces of Python's <c>json.dumps</c>.</summary>
    Small,

    /// <summary>The same, and 2 KB of text with escaped non-ASCII characters.</summary>
    Large,
}
