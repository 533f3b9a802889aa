using System.Net;

namespace PresenceTracker.SignalR.Http.Input;

/// <summary>
/// Reduces <c>owner=web&amp;owner=web</c> to one value, which ASP.NET Core would bind as <c>web,web</c>. This must happen before the
/// application's middleware runs, so that its access rules see the value on which the API acts.
/// </summary>
internal static class RepeatedParameters
{
    public static QueryString WithoutEqualRepetitions(QueryString query)
    {
        var pairs = query.HasValue ? query.Value![1..].Split('&') : [];
        return new($"?{string.Join('&', pairs.DistinctBy(pair => (PartOf(pair, 0).ToUpperInvariant(), PartOf(pair, 1))))}");
    }

    private static string PartOf(string pair, int index) => WebUtility.UrlDecode(pair.Split('=', 2).ElementAtOrDefault(index) ?? "");
}
