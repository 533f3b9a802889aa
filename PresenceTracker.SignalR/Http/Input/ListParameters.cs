using System.Globalization;
using System.Text;
using PresenceTracker.Configuration;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Http.Input;

/// <summary>The query parameters that select part of a topic's list. Numbers are text, so that errors can name the value.</summary>
internal readonly record struct ListParameters(string[]? Keys, string? Offset, string? Limit, string? Prefix, string? Search, string? Group)
{
    /// <returns>Null if the request is for the whole list.</returns>
    /// <exception cref="PresenceException">The parameters are invalid or exceed a limit.</exception>
    public ViewQuery? ToQuery(string topic, PresenceHubOptions options, PresenceApiOptions api, PresenceSettings settings)
    {
        if (!api.AllowSearch && !string.IsNullOrEmpty(Prefix + Search))
            throw Refusal.Invalid("The parameters search and prefix require the option PresenceApiOptions.AllowSearch.").ToException();
        if (Limit is null && (Prefix ?? Search ?? Group) is not null)
            throw Refusal.Invalid("The parameters search, prefix and group require the parameter limit.").ToException();

        var query = (Keys, Offset, Limit) switch
        {
            (null or [], null, null) => null,
            (null or [], _, not null) => ViewQuery
                .ForPage(topic, Parse(Offset ?? "0", "offset"), Parse(Limit, "limit"))
                .WithPrefix(Prefix)
                .WithSearch(Search)
                .WithGroup(Group),
            (null or [], _, null) => throw Refusal.Invalid("The parameter offset requires the parameter limit.").ToException(),
            (_, null, null) => ViewQuery.ForKeys(topic, SplitKeys(Keys!, settings.KeyBytesMax, options.KeysMax)),
            _ => throw Refusal.Invalid("The parameter keys cannot be combined with offset or limit.").ToException(),
        };
        query?.CheckNames(settings);
        return query;
    }

    private static string[] SplitKeys(string[] values, int keyBytesMax, int keysMax)
    {
        var keys = values
            .SelectMany(value => value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            .ToArray();
        SessionLimits.CheckCount("keys of a request", keys.Length, keysMax, nameof(PresenceHubOptions.KeysMax));

        // A key can contain commas and spaces, and URL builders escape a separator in the same way. So each whole value is looked up too.
        return [.. keys, .. values.Where(value => value != "" && Encoding.UTF8.GetByteCount(value) <= keyBytesMax)];
    }

    private static int Parse(string value, string parameter) =>
        int.TryParse(value, NumberStyles.Integer, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw QueryParameters.Invalid(parameter, $"'{Excerpt.Of(value)}'", "a 32-bit integer");
}
