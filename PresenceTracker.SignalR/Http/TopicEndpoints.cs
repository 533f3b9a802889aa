using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Hosting;
using PresenceTracker.SignalR.Enrichment;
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
            .WithSummary("Lists the presences of a topic, in the format of Phoenix's presence_state.")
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
        EnricherCalls enricher,
        HttpAccess access,
        HttpContext context
    )
    {
        var (name, extras) = (NameOf(topic, tracker), ExtrasOf(nodes, since));
        await access.CheckTopicAsync(context, name);
        var view = (await access.HiddenKeysAsync(context)).Filter(tracker.List(name));
        var fields = await enricher.FetchAsync(view.Topic, view.Keys);
        if (PhoenixJson.EstimateBytes(view) > BufferedListBytesMax)
        {
            return TypedResults.Stream(
                async stream =>
                {
                    foreach (var chunk in PhoenixJson.StateChunks(view, extras, fields))
                    {
                        if (context.RequestAborted.IsCancellationRequested)
                            break;

                        await stream.WriteAsync(chunk);
                    }
                },
                "application/json"
            );
        }

        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, PhoenixJson.WriterOptions))
        {
            PhoenixJson.WriteState(json, view, extras, fields);
        }

        return TypedResults.Bytes(body.WrittenMemory, "application/json");
    }

    private static async Task<Ok<TopicCount>> CountAsync(PathName topic, Tracker tracker, HttpAccess access, HttpContext context)
    {
        var name = NameOf(topic, tracker);
        await access.CheckTopicAsync(context, name);
        return TypedResults.Ok((await access.HiddenKeysAsync(context)).CountVisible(tracker.List(name)));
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
        IHostApplicationLifetime lifetime,
        HttpContext context
    )
    {
        var (name, extras, withMessages) = (NameOf(topic, tracker), ExtrasOf(nodes, since), IsSet(messages, "messages"));
        if (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            return new EventStreamRetry(Refusal.Stopping);
        }

        // Before the check, so that a ban during the check finds the session.
        var client = access.OpenStream(context, () => [name]);
        await access.CheckTopicAsync(context, name);
        if (await client.TryLoadHiddenKeysAsync() is { } retry)
            return retry;

        return await slots.OpenAsync(async () =>
        {
            // Subscribe before the response starts, so that a failure can be reported. On a node that is not ready, the stream waits.
            var feed = tracker.Ready.IsCompleted ? await feeds.AcquireAsync(name) : null;
            return new EventStream(feeds, name, feed, extras, withMessages, client, slots);
        });
    }

    // Rejects an invalid topic, because an empty result would hide the mistake.
    private static string NameOf(PathName topic, Tracker tracker)
    {
        tracker.Settings.CheckTopic(topic.Value);
        return topic.Value;
    }

    private static MetaExtras ExtrasOf(string? nodes, string? since) =>
        (IsSet(nodes, "nodes") ? MetaExtras.Node : MetaExtras.None) | (IsSet(since, "since") ? MetaExtras.Since : MetaExtras.None);

    /// <summary>
    /// Parses a Boolean parameter that is bound as text, so that the error for an invalid value can list the allowed values.
    /// </summary>
    public static bool IsSet(string? value, string parameter) =>
        value is not null
        && (
            bool.TryParse(value, out var isSet)
                ? isSet
                : throw new LimitExceededException(parameter, value, "true or false", $"the parameter {parameter}")
        );
}

/// <summary>The OpenAPI schema of one key in a presence_state. <see cref="Phoenix.PhoenixJson"/> writes the actual JSON.</summary>
/// <param name="Metas">The meta and phx_ref of each of the key's presences. An enricher's fields appear next to this member.</param>
internal sealed record PresenceEntry(IReadOnlyList<JsonObject> Metas);
