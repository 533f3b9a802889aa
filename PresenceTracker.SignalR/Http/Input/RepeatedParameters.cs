using System.Net;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Reduces <c>owner=web&amp;owner=web</c> to one value, which ASP.NET Core would bind as <c>web,web</c>. This must happen before the
/// application's middleware runs, so that its access rules see the value on which the API acts.
/// </summary>
internal static class RepeatedParameters
{
    /// <summary>Keeps one value of each of the <see cref="ScopeParameters"/> whose values are all equal or empty.</summary>
    public static QueryString WithoutEqualRepetitions(QueryString query)
    {
        var pairs = query.HasValue ? query.Value![1..].Split('&') : [];
        var redundant = pairs
            .Select((pair, index) => (Index: index, Name: PartOf(pair, 0).ToLowerInvariant(), Value: PartOf(pair, 1)))
            .Where(pair => ScopeParameters.Contains(pair.Name))
            .GroupBy(pair => pair.Name)
            .Where(same => same.Where(pair => pair.Value != "").DistinctBy(pair => pair.Value).Count() <= 1)
            .SelectMany(same => same.OrderBy(pair => pair.Value == "").Skip(1))
            .Select(pair => pair.Index)
            .ToHashSet();
        return new($"?{string.Join('&', pairs.Where((_, index) => !redundant.Contains(index)))}");
    }

    private static string PartOf(string pair, int index) => WebUtility.UrlDecode(pair.Split('=', 2).ElementAtOrDefault(index) ?? "");
}
