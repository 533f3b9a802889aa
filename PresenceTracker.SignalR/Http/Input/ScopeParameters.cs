using System.Text.RegularExpressions;

namespace PresenceTracker.SignalR.Http;

/// <summary>The parameters that decide which presences a write affects, and how, with the names that callers mistake for them.</summary>
internal static partial class ScopeParameters
{
    // As in filter[topic], is_hidden and an HTML-escaped &amp;topic.
    private const string Prefix = "^(amp|filters?|where|params?|is|only|in|for|from)?";

    // As in topics, roomId, user_names and topic__in.
    private const string Suffix = "s?(ids?|names?|keys?|list|in|eq|only|prefix|pattern)?$";

    public static bool Contains(string parameter) =>
        parameter is "topic" or "key" or "owner" or "invisible" or "seconds" or "lease" or "disconnect";

    /// <summary>Whether a name is the parameter's own in another spelling, its plural, its array or a common synonym.</summary>
    /// <param name="value">A value that asks for the default, as in <c>hidden=false</c>, loses nothing by being ignored.</param>
    /// <param name="isSearch">Whether an absent owner means every owner. Elsewhere, <c>device</c> is more likely a description.</param>
    public static bool IsMeantAs(string parameter, string name, string value, bool isSearch)
    {
        var letters = string.Concat(name.Where(char.IsAsciiLetter)).ToLowerInvariant();
        return parameter switch
        {
            "topic" => letters.Contains("topic", StringComparison.Ordinal) || Topic().IsMatch(letters),
            "key" => Key().IsMatch(letters),
            "owner" when isSearch => Owner().IsMatch(letters),
            "invisible" => (Hidden().IsMatch(letters) && !IsOff(value)) || (Visible().IsMatch(letters) && !IsOn(value)),
            "disconnect" when IsOff(value) => false,
            _ => letters == parameter || letters == $"{parameter}s",
        };
    }

    /// <summary>Whether the fields of a nested object are conditions. Those of any other object, such as a project, describe it.</summary>
    public static bool IsFilter(string name) => Filter().IsMatch(name);

    private static bool IsOff(string value) => value.ToLowerInvariant() is "false" or "0" or "no" or "off";

    private static bool IsOn(string value) => value.ToLowerInvariant() is "true" or "1" or "yes" or "on" or "visible" or "public";

    [GeneratedRegex("^(filters?|where|params?|only|query|scope)$", RegexOptions.IgnoreCase)]
    private static partial Regex Filter();

    [GeneratedRegex($"{Prefix}(channel|chan|room|chatroom|chat|group|lobby|conversation|prefix){Suffix}")]
    private static partial Regex Topic();

    [GeneratedRegex($"{Prefix}(key|presencekey|user|member|player|uid|sub|id|name){Suffix}")]
    private static partial Regex Key();

    [GeneratedRegex($"{Prefix}(owner|leaseowner|connection|conn|socket|session|device|ref|phxref){Suffix}")]
    private static partial Regex Owner();

    [GeneratedRegex($"{Prefix}(invisible|invisibility|hidden|hide|private|unlisted|incognito|stealth|ghost|offline|appearoffline){Suffix}")]
    private static partial Regex Hidden();

    [GeneratedRegex($"{Prefix}(visible|visibility|public|listed){Suffix}")]
    private static partial Regex Visible();
}
