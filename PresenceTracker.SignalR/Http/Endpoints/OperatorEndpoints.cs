using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>One presence as an operator sees it.</summary>
/// <param name="Owner">The connection, lease or actor that determines its lifetime.</param>
/// <param name="Node">The node that holds it.</param>
/// <param name="Since">When it was first listed, according to that node's clock.</param>
internal sealed record PresenceRow(string Topic, string Key, string Owner, string Node, DateTimeOffset? Since, string Ref, JsonNode? Meta)
{
    /// <summary>Whether the presence appears offline to clients. Omitted if false.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Invisible { get; init; }

    public static PresenceRow Of(Presence presence) =>
        new(
            presence.Topic,
            presence.Key,
            presence.Owner,
            presence.Node.Address,
            presence.SinceUnixSeconds == 0 ? null : DateTimeOffset.FromUnixTimeSeconds(presence.SinceUnixSeconds),
            presence.Ref,
            JsonNode.Parse(presence.Meta.Utf8.Span)
        )
        {
            Invisible = presence.IsInvisible,
        };
}

/// <param name="Count">The total number of matches. At most 1,000 are listed.</param>
internal sealed record PresenceRows(int Count, IReadOnlyList<PresenceRow> Presences);

internal sealed record EndedPresences(int Ended);

/// <summary>Finds and removes presences regardless of who tracked them, because a user who is gone may still be listed.</summary>
internal static class OperatorEndpoints
{
    private const int ListedMax = 1_000;

    public static async Task<Ok<PresenceRows>> ListAsync(string? topic, string? key, string? owner, string? invisible, ApiRequest request)
    {
        // An operator sees every presence, whatever the authorizer would allow.
        if (request.IsAdminPage)
            return Rows(Find(topic, key, owner, request.Tracker, allowTopicOnly: true));

        var withInvisible = QueryParameters.IsSet(invisible, "invisible");
        if (withInvisible && !request.HasApiKey)
            throw new PresenceRefusedException("Listing invisible presences requires the API key.");

        var found = Find(topic, key, owner, request.Tracker, allowTopicOnly: true);
        var visible = await request.ReadPresencesAsync(topic, found).ConfigureAwait(false);
        return Rows([.. visible.Where(presence => withInvisible || !presence.IsInvisible)]);
    }

    public static async Task<Results<Ok<EndedPresences>, ProblemHttpResult>> EndAsync(
        string? topic,
        string? key,
        string? owner,
        string? reason,
        string? disconnect,
        ApiRequest request
    )
    {
        // Where no API key is configured any user can call this, and must not be able to lift a ban. Bans are stored as presences in a
        // reserved topic, which Bans.Check rejects.
        var isOperator = request.IsAdminPage || request.HasApiKey;
        IEnumerable<Presence> FindAllowed()
        {
            var found = Find(topic, key, owner, request.Tracker, allowTopicOnly: false);
            foreach (var presence in isOperator ? [] : found)
                Bans.Check(request.Tracker, presence.Topic, key: null);
            return found;
        }

        var closesConnections = QueryParameters.IsSet(disconnect, "disconnect");
        var kickedUser = closesConnections && topic is null && owner is null ? key : null;
        var result = await request
            .Tracker.FindAndRemoveAsync(topic, FindAllowed, reason ?? "", closesConnections, request.Aborted, kickedUser)
            .ConfigureAwait(false);
        if (result.Unanswered.Count == 0)
            return TypedResults.Ok(new EndedPresences(result.Count));

        var unanswered = result.Unanswered.Select(node => node.Address).ToList();
        var nodes = string.Join(", ", unanswered);
        var detail = $"{result.Count} ended. These nodes did not answer within 1 s: {nodes}.";
        return new Refusal(PresenceErrorCode.Timeout, detail)
            .ToProblem(request.Context.Response)
            .With("ended", result.Count)
            .With("unanswered", unanswered);
    }

    private static Ok<PresenceRows> Rows(IReadOnlyCollection<Presence> found) =>
        TypedResults.Ok(new PresenceRows(found.Count, [.. found.Take(ListedMax).Select(PresenceRow.Of)]));

    /// <summary>Finds visible and invisible presences.</summary>
    /// <param name="allowTopicOnly">Whether a topic alone is enough.</param>
    private static IReadOnlyCollection<Presence> Find(string? topic, string? key, string? owner, Tracker tracker, bool allowTopicOnly)
    {
        QueryParameters.CheckNotEmpty(topic, "topic");
        QueryParameters.CheckNotEmpty(key, "key");
        QueryParameters.CheckNotEmpty(owner, "owner");

        // Also accept a lease owner's name without its prefix, as it appears in track requests.
        var lease = "lease:" + owner;
        return (topic, key, owner) switch
        {
            (null, not null, _) => [.. tracker.GetAllByKey(key).OrderBy(presence => presence.Topic, StringComparer.Ordinal).Where(IsOwned)],
            (not null, not null, null) => tracker.GetAllByKey(topic, key),
            (not null, not null, not null) => [.. tracker.GetAllByKey(topic, key, owner), .. tracker.GetAllByKey(topic, key, lease)],
            (null, null, not null) => [.. tracker.Topics().Concat(tracker.InvisibleTopics()).SelectMany(listed => listed).Where(IsOwned)],
            (not null, null, _) when allowTopicOnly || owner is not null =>
            [
                .. tracker.ListInvisible(topic).Concat(tracker.List(topic)).Where(IsOwned),
            ],
            _ => throw new LimitExceededException(
                "presences",
                "all",
                allowTopicOnly ? "a key, an owner or a topic" : "a key or an owner",
                "the parameters key and owner"
            ),
        };

        bool IsOwned(Presence presence) => owner is null || presence.IsOwnedBy(owner) || presence.IsOwnedBy(lease);
    }
}
