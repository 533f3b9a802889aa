using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.SignalR.Http.Input;
using PresenceTracker.SignalR.Http.Routing;
using PresenceTracker.SignalR.Http.Streams;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Http.Endpoints;

/// <summary>Serves a topic's presence list, its counts and its stream of server-sent events over HTTP.</summary>
internal static class TopicEndpoints
{
    // Larger lists are streamed, because a stalled client would keep two copies of a buffered response in memory.
    private const int BufferedListBytesMax = 32 * 1024;

    // Each flush is a system call. With the last chunk, this is about what Kestrel buffers for any response.
    private const int FlushedBytes = 45 * 1024;

    // An application's endpoint filter can read these values by their position, so new parameters go last.
    public static async Task<IResult> ListAsync(
        PathName topic,
        string? nodes,
        string? since,
        ApiRequest request,
        [Description("Lists only these keys. Repeat the parameter, or separate them with commas.")] string[]? keys,
        [Description("The number of keys to skip. Requires limit. Default: 0.")] string? offset,
        [Description("Lists one page of 1 to 500 keys. The header X-Total-Count has the number of keys that match.")] string? limit,
        [Description("Lists only keys whose sort field starts with this text, ignoring case and accents. Requires limit.")] string? prefix,
        [Description("Lists only keys whose group field has this value. Requires limit.")] string? group,
        [Description(
            "Lists only the first 100 keys in whose sort field each word of this text begins a word. Requires limit. "
                + "The header X-Has-More is true if further keys can match."
        )]
            string? search
    )
    {
        var (name, extras) = (NameOf(topic, request.Tracker), ExtrasOf(nodes, since));
        var parameters = new ListParameters(keys, offset, limit, prefix, search, group);
        var query = parameters.ToQuery(name, request.Feeds.Options, request.Options, request.Tracker.Settings);
        // ReadTopicAsync only authorizes, and returns the keys that must appear offline to the caller. A null query means the whole list.
        var hidden = await request.ReadTopicAsync(name, query).ConfigureAwait(false);
        if (query is not null)
            return await ListViewAsync(request.Feeds.Resolve(query), hidden, extras, request).ConfigureAwait(false);

        var view = hidden.Filter(request.Tracker.List(name));
        var format = new ListFormat(await request.Feeds.Enricher.FetchAsync(view.Topic, view.Keys).ConfigureAwait(false), extras);
        return PhoenixJson.IsLarger(view, BufferedListBytesMax)
            ? StreamJson(request, WriteChunksAsync)
            : new JsonBody(PhoenixJson.State(view, format), "application/json");

        async Task WriteChunksAsync(Stream _)
        {
            // Kestrel would otherwise copy what is written before the headers.
            await request.Context.Response.StartAsync(request.Aborted).ConfigureAwait(false);
            var (writer, unflushed) = (request.Context.Response.BodyWriter, 0);
            foreach (var chunk in PhoenixJson.StateChunks(view, format))
            {
                // Asks for the whole size, because Kestrel would otherwise split the chunk into blocks of 4 KB.
                chunk.Span.CopyTo(writer.GetSpan(chunk.Length));
                writer.Advance(chunk.Length);
                if ((unflushed += chunk.Length) < FlushedBytes)
                    continue;

                await ResponseBody.FlushAsync(request.Context).ConfigureAwait(false);
                unflushed = 0;
            }

            await ResponseBody.FlushAsync(request.Context).ConfigureAwait(false);
        }
    }

    public static async Task<Ok<TopicCount>> CountAsync(PathName topic, ApiRequest request)
    {
        var name = NameOf(topic, request.Tracker);
        return TypedResults.Ok((await request.ReadTopicAsync(name).ConfigureAwait(false)).CountVisible(request.Tracker.List(name)));
    }

    public static async Task<IResult> EventsAsync(PathName topic, string? nodes, string? since, string? messages, ApiRequest request)
    {
        var (name, extras) = (NameOf(topic, request.Tracker), ExtrasOf(nodes, since));
        var withMessages = QueryParameters.IsSet(messages, "messages");
        if ((request.WaitingForPeers ?? await request.Gate.AdmitAsync(request.Aborted).ConfigureAwait(false)) is { } rejected)
        {
            return new EventStreamRetry(rejected);
        }

        // OpenAsync authorizes the stream, and then calls SubscribeAsync. The FeedSource is empty, because EventStream delivers the data.
        var client = request.OpenStream();
        return await client.OpenAsync(name, new FeedSource(), SubscribeAsync).ConfigureAwait(false);

        // Get the topic's changes (feed) before the response starts, to report a failure. If the node is not ready, the stream waits.
        async Task<IResult> SubscribeAsync()
        {
            var feed = request.Tracker.Ready.IsCompleted ? await request.Feeds.AcquireAsync(name).ConfigureAwait(false) : null;
            return new EventStream(name, feed, extras, withMessages, client);
        }
    }

    private static async Task<IResult> ListViewAsync(ViewQuery query, HiddenKeys hidden, MetaExtras extras, ApiRequest request)
    {
        var view = await request.Feeds.Views.ReadAsync(query, hidden, request.Aborted).ConfigureAwait(false);
        var fields = await request.Feeds.Enricher.FetchAsync(query.Topic!, view.Entries.Select(entry => entry.Key)).ConfigureAwait(false);
        if (view.Total is { } total)
            request.Context.Response.Headers["X-Total-Count"] = $"{total}";
        if (query.Search is not null)
            request.Context.Response.Headers["X-Has-More"] = view.HasMore ? "true" : "false";
        return StreamJson(request, WriteAsync);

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
                {
                    await json.FlushAsync(request.Aborted).ConfigureAwait(false);
                    await ResponseBody.FlushAsync(request.Context).ConfigureAwait(false);
                }
            }

            json.WriteEndObject();
        }
    }

    private static PushStreamHttpResult StreamJson(ApiRequest request, Func<Stream, Task> write) =>
        TypedResults.Stream(body => ResponseBody.TryFinishAsync(request.Context, write(body)), "application/json");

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
