using System.Security.Claims;
using System.Text.Json;
using PresenceTracker.SignalR.Configuration;

namespace PresenceTracker.Host.Tokens;

/// <summary>The claims that <c>--jwt-name-claim</c> and <c>--jwt-avatar-claim</c> select. Each is null without its option.</summary>
internal sealed class ProfileClaims(string? name, string? avatar)
{
    /// <summary>The meta fields that come from a token, and the path of each one's claim.</summary>
    public IReadOnlyList<(string Field, string Path)> Selected { get; } = [.. Select("name", name), .. Select("avatar", avatar)];

    public ProfileFields Fields { get; } =
        new(name is null ? null : user => user.FindFirstValue("name"), avatar is null ? null : user => user.FindFirstValue("avatar"));

    /// <summary>Returns the selected claims that are strings, each under the name of its field.</summary>
    public IEnumerable<Claim> ReadFrom(JsonElement claims) =>
        from selected in Selected
        from value in ClaimRule.Find(claims, selected.Path, StringComparer.Ordinal)
        where value.ValueKind == JsonValueKind.String
        select new Claim(selected.Field, value.GetString()!);

    private static (string, string)[] Select(string field, string? path) => path is null ? [] : [(field, path)];
}
