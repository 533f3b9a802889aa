using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Http;

/// <summary>Serves a topic's presence list, its counts and its event stream.</summary>
internal static class TopicEndpoints
{
    // Larger lists are streamed, because a stalled client would keep two copies of a buffered response in memory.
    private const int BufferedListBytesMax = 32 * 1024;

    public static void MapTopics(this IEndpointRouteBuilder api)
    {
        var reads = api.MapGroup("").AddEndpointFilter<ReadyFilter>();
        reads
            .MapGet("topics/{topic}/presences", ListAsync)
            .WithName("ListPresences")
            .WithSummary("Lists the presences of a topic, of some of its keys or of one page, in the format of Phoenix's presence_state.")
            .Produces<Dictionary<string, PresenceEntry>>();
        reads.MapGet("topics/{topic}/count", CountAsync).WithName("CountPresences").WithSummary("Counts the keys and metas of a topic.");
        api.MapGet("topics/{topic}/events", EventsAsync)
            .WithName("WatchTopic")
            .WithSummary(
                "Streams a topic as server-sent events: 'presence_state' with the presence list, then 'presence_diff' for each change. "
                    + "With messages=true, the topic's messages are also sent, as 'message' events."
            )
            .Produces<string>(StatusCodes.Status200OK, EventStream.ContentType);
    }

    private static async Task<IResult> ListAsync(
        PathName topic,
        string? nodes,
        string? since,
        Tracker tracker,
        [Description("Lists only these keys. Repeat the parameter, or separate them with commas.")] string[]? keys,
        [Description("The number of keys to skip. Requires limit. Default: 0.")] string? offset,
        [Description("Lists one page of 1 to 500 keys. The header X-Total-Count has the number of keys that match.")] string? limit,
        [Description("Lists only keys whose sort field starts with this text, ignoring case and accents. Requires limit.")] string? prefix,
        [Description(
            "Lists only the first 100 keys in whose sort field each word of this text begins a word. Requires limit. "
                + "The header X-Has-More is true if further keys can match."
        )]
            string? search,
        [Description("Lists only keys whose group field has this value. Requires limit.")] string? group,
        TopicFeeds feeds,
        IOptions<PresenceApiOptions> api,
        HttpAccess access,
        HttpContext context
    )
    {
        var (name, extras) = (NameOf(topic, tracker), ExtrasOf(nodes, since));
        var parameters = new ListParameters(keys, offset, limit, prefix, search, group);
        var query = parameters.ToQuery(name, feeds.Options, api.Value, tracker.Settings);
        var hidden = await access.ReadTopicAsync(context, name, query).ConfigureAwait(false);
        if (query is not null)
            return await ListViewAsync(feeds.Resolve(query), hidden, extras, feeds, context).ConfigureAwait(false);

        var view = hidden.Filter(tracker.List(name));
        var format = new ListFormat(await feeds.Enricher.FetchAsync(view.Topic, view.Keys).ConfigureAwait(false), extras);
        return PhoenixJson.EstimateBytes(view) > BufferedListBytesMax
            ? TypedResults.Stream(WriteChunksAsync, "application/json")
            : TypedResults.Bytes(JsonText.Of(json => PhoenixJson.WriteState(json, view, format)), "application/json");

        async Task WriteChunksAsync(Stream body)
        {
            foreach (var chunk in PhoenixJson.StateChunks(view, format).TakeWhile(_ => !context.RequestAborted.IsCancellationRequested))
                await body.WriteAsync(chunk).ConfigureAwait(false);
        }
    }

    private static async Task<IResult> ListViewAsync(
        ViewQuery query,
        HiddenKeys hidden,
        MetaExtras extras,
        TopicFeeds feeds,
        HttpContext context
    )
    {
        var view = await feeds.Views.ReadAsync(query, hidden, context.RequestAborted).ConfigureAwait(false);
        var fields = await feeds.Enricher.FetchAsync(query.Topic!, view.Entries.Select(entry => entry.Key)).ConfigureAwait(false);
        if (view.Total is { } total)
            context.Response.Headers["X-Total-Count"] = $"{total}";
        if (query.Search is not null)
            context.Response.Headers["X-Has-More"] = view.HasMore ? "true" : "false";
        return TypedResults.Stream(WriteAsync, "application/json");

        async Task WriteAsync(Stream body)
        {
            var json = new Utf8JsonWriter(body, PhoenixJson.WriterOptions);
            await using var jsonLifetime = json.ConfigureAwait(false);
            json.WriteStartObject();
            foreach (var (row, (key, presences)) in view.Entries.Index())
            {
                // Many JSON parsers lose the order of an object's members, so each row of a page states its position.
                int? index = query.Kind == ViewKind.Page ? query.Offset + row : null;
                PhoenixJson.WriteEntry(json, key, presences, extras, fields.GetValueOrDefault(key), index);
                if (json.BytesPending > BufferedListBytesMax)
                    await json.FlushAsync().ConfigureAwait(false);
            }

            json.WriteEndObject();
        }
    }

    private static async Task<Ok<TopicCount>> CountAsync(PathName topic, Tracker tracker, HttpAccess access, HttpContext context)
    {
        var name = NameOf(topic, tracker);
        return TypedResults.Ok((await access.ReadTopicAsync(context, name).ConfigureAwait(false)).CountVisible(tracker.List(name)));
    }

    private static async Task<IResult> EventsAsync(
        PathName topic,
        string? nodes,
        string? since,
        string? messages,
        Tracker tracker,
        TopicFeeds feeds,
        EventStreamSlots slots,
        HttpAccess access,
        ConnectionGate gate,
        HttpContext context
    )
    {
        var (name, extras, withMessages) = (NameOf(topic, tracker), ExtrasOf(nodes, since), QueryParameters.IsSet(messages, "messages"));
        if (await gate.AdmitAsync(context.RequestAborted).ConfigureAwait(false) is { } rejected)
        {
            return new EventStreamRetry(rejected);
        }

        var client = access.OpenStream(context);
        return await client.TrySubscribeAsync(name, new FeedSource()).ConfigureAwait(false)
            ?? await slots.OpenAsync(SubscribeAsync).ConfigureAwait(false);

        // Subscribe before the response starts, so that a failure can be reported. On a node that is not ready, the stream waits.
        async Task<IResult> SubscribeAsync()
        {
            var feed = tracker.Ready.IsCompleted ? await feeds.AcquireAsync(name).ConfigureAwait(false) : null;
            return new EventStream(feeds, name, feed, extras, withMessages, client, slots);
        }
    }

    // Rejects an invalid topic, because an empty result would hide the mistake.
    private static string NameOf(PathName topic, Tracker tracker)
    {
        tracker.Settings.CheckTopic(topic.Value);
        return topic.Value;
    }

    private static MetaExtras ExtrasOf(string? nodes, string? since) =>
        (QueryParameters.IsSet(nodes, "nodes") ? MetaExtras.Node : MetaExtras.None)
        | (QueryParameters.IsSet(since, "since") ? MetaExtras.Since : MetaExtras.None);
}

/// <summary>The OpenAPI schema of one key in a presence_state. <see cref="Phoenix.PhoenixJson"/> writes the actual JSON.</summary>
/// <param name="Metas">The meta and phx_ref of each of the key's presences. An enricher's fields appear next to this member.</param>
internal sealed record PresenceEntry(IReadOnlyList<JsonObject> Metas);
