using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>Shows operators why a user is, or is not, listed.</summary>
internal static class ConnectionEndpoints
{
    private const int BansMax = 100;

    public static async Task<Ok<UserReport>> InspectAsync(string? key, Tracker tracker, UserInspector inspector, HttpContext context)
    {
        tracker.Settings.CheckKey(key ?? "");
        var (found, unanswered) = await inspector.InspectAsync(key!, context.RequestAborted).ConfigureAwait(false);

        // A ban of the user's ID also keeps out the keys that the user joins under.
        var names = found.Connections.Select(connection => connection.UserId).Append(key).ToHashSet();
        var bans = BanEndpoints.Find(names.Contains, tracker).Take(BansMax);
        return TypedResults.Ok(new UserReport(key!, found.Count, found.Connections, [.. bans], found.Rejections, unanswered));
    }
}

/// <param name="Count">The number of connections. At most 20 are listed.</param>
/// <param name="Rejections">Up to 20: the user's own before those of other clients with the key, and newest first.</param>
/// <param name="Unanswered">The nodes whose connections and rejections are missing.</param>
internal sealed record UserReport(
    string Key,
    int Count,
    IReadOnlyList<ConnectionRow> Connections,
    IReadOnlyList<BanRow> Bans,
    IReadOnlyList<Rejection> Rejections,
    IReadOnlyList<string> Unanswered
);
