namespace PresenceTracker.SignalR.Http;

/// <summary>Options for the presence HTTP API.</summary>
public sealed class PresenceApiOptions
{
    /// <summary>
    /// The API key that your backends send as <c>Authorization: Bearer KEY</c>. It gives full access. Without it, callers get only what
    /// clients get. A hub or socket requires the key only if you call <c>RequirePresenceApiKey</c> on its endpoint. If it is null outside
    /// Development, the application does not start, unless its routes for backends require a named policy or a role.
    /// </summary>
    public string? ApiKey { get; set; }

    /// <summary>
    /// Whether every caller that reaches the API counts as a backend while <see cref="ApiKey"/> is null. Such a caller can read every
    /// topic, act as any user and ban users, so set this only if your network or middleware keeps others out. Default: false.
    /// </summary>
    public bool AllowBackendsWithoutKey { get; set; }

    /// <summary>
    /// A second key that is accepted while you rotate <see cref="ApiKey"/>, which must also be set. Null or empty means none.
    /// </summary>
    public string? PreviousApiKey { get; set; }

    /// <summary>
    /// The names of query parameters that your own middleware reads, ignoring case. A write with any other parameter that its route does
    /// not have returns 400, except for <c>access_token</c>, <c>apikey</c> and <c>_</c>. Default: empty.
    /// </summary>
    public ICollection<string> AllowedQueryParameters { get; } = new HashSet<string>(StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// The most server-sent event streams that can be open at a time. Further clients are asked to retry later. At least 1. Default:
    /// 16,384.
    /// </summary>
    public int EventStreamsMax { get; set; } = 16_384;

    /// <summary>
    /// Whether a topic's list accepts the parameters <c>search</c> and <c>prefix</c>. They can select any user, so middleware that limits
    /// <c>offset</c> must check them too. Default: false.
    /// </summary>
    public bool AllowSearch { get; set; }

    /// <summary>Set by a standalone server without credentials, on which every caller is an operator.</summary>
    internal bool HasOpenAdminPage { get; set; }
}
