using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.Views.Search;

namespace PresenceTracker.SignalR.Hubs.Calls;

internal sealed record HubCall(string Method, params object?[] Arguments);

/// <summary>How the calls of one <see cref="PresenceHub"/> method are ordered and guarded.</summary>
/// <param name="Subjects">A call's ordering keys, such as its topic. Calls that share one run in order. Null waits for all calls.</param>
internal sealed record PresenceMethod(Func<IReadOnlyList<object?>, object?[]>? Subjects)
{
    /// <summary>The basic methods that give the same access. An application's rules for those also guard this one.</summary>
    public string[] StandsFor { get; init; } = [];

    /// <summary>Translates a call into the equivalent basic calls. They never run, and are only shown to the hub's filters.</summary>
    public Func<HubInvocationContext, HubCall[]>? ToBasicCalls { get; init; }

    /// <summary>Whether our clients retry with the basic method if this one fails with <c>InvalidRequest</c>.</summary>
    public bool HasFallback { get; init; }

    /// <summary>Whether the call changes a presence.</summary>
    public bool IsWrite { get; init; }

    /// <summary>Whether the method is like the connection's handshake: it gives no access, and hub filters do not see it.</summary>
    public bool ManagesConnection { get; init; }
}

/// <summary>
/// The rules for every method of <see cref="PresenceHub"/>. A hub filter may guard only the basic methods, so any other call is also shown
/// to it as basic calls that read as much. A view is a live query for some keys of a topic, a page of it, or topics' counts.
/// </summary>
internal static class PresenceMethods
{
    // No hub has this method. Our clients call it to check that the server responds.
    public const string Probe = "presence.probe";

    private static readonly PresenceMethod OfTopic = new(arguments => [arguments[0]]);
    private static readonly PresenceMethod OfKeys = new(_ => [Subject.Keys]);
    private static readonly PresenceMethod OfConnection = new(Subjects: null) { ManagesConnection = true };

    private enum Subject
    {
        Keys,
        Token,
        View,

        // Shared by all List calls, so that a connection holds one large result in memory at a time.
        LargeResult,
    }

    public static IReadOnlyDictionary<string, PresenceMethod> ByName { get; } =
        new Dictionary<string, PresenceMethod>
        {
            [nameof(PresenceHub.Join)] = OfTopic,
            [nameof(PresenceHub.Watch)] = OfTopic,
            [nameof(PresenceHub.WatchCount)] = OfTopic,
            [nameof(PresenceHub.Update)] = OfTopic,
            [nameof(PresenceHub.Leave)] = OfTopic,
            [nameof(PresenceHub.SendToTopic)] = OfTopic,
            [nameof(PresenceHub.ListenToTopic)] = OfTopic,
            [nameof(PresenceHub.UnlistenToTopic)] = OfTopic,
            [nameof(PresenceHub.FlushPresenceMessages)] = OfConnection,
            [nameof(PresenceHub.List)] = new(arguments => [arguments[0], Subject.LargeResult]),
            [nameof(PresenceHub.SubscribeKeys)] = OfKeys,
            [nameof(PresenceHub.IsOnline)] = OfKeys,
            [nameof(PresenceHub.SecondsSinceSeen)] = OfKeys,
            [nameof(PresenceHub.EnablePresenceNotices)] = new(Subjects: null),
            [nameof(PresenceHub.EnableConcurrentPresenceCalls)] = OfConnection,
            [nameof(PresenceHub.IdentifyPresenceClient)] = OfConnection,
            [nameof(PresenceHub.RenewPresenceToken)] = new(_ => [Subject.Token]) { ManagesConnection = true },
            [nameof(PresenceHub.GetPresenceUserId)] = new(_ => [Subject.Token]),
            [nameof(PresenceHub.UnwatchPresenceView)] = new(arguments => [(Subject.View, arguments[0])]),
            [nameof(PresenceHub.TrackPresence)] = OfTopic with
            {
                StandsFor = [nameof(PresenceHub.Join)],
                ToBasicCalls = call => [new(nameof(PresenceHub.Join), call.HubMethodArguments.ToArray())],
                HasFallback = true,
                IsWrite = true,
            },
            [nameof(PresenceHub.WatchPresenceKeys)] = OfKeys with
            {
                StandsFor = [nameof(PresenceHub.SubscribeKeys)],
                ToBasicCalls = call => [new(nameof(PresenceHub.SubscribeKeys), KeysOfPart(call))],
                HasFallback = true,
            },
            [nameof(PresenceHub.WatchPresenceView)] = new(SubjectsOfView)
            {
                StandsFor = [nameof(PresenceHub.Watch), nameof(PresenceHub.WatchCount), nameof(PresenceHub.List)],
                ToBasicCalls = call => WatchCallsOf(call.HubMethodArguments[0], (JsonElement)call.HubMethodArguments[1]!),
            },
        };

    public static UserSends UserSends { get; } =
        new([.. ByName.Keys.Except([nameof(PresenceHub.SendToTopic)]), Probe], nameof(PresenceHub.Update));

    /// <returns>The topic that a watch or a page reads; null for other arguments.</returns>
    public static string? TopicOf(IReadOnlyList<object?> arguments) =>
        arguments switch
        {
            [string topic] => topic,
            [_, JsonElement query] => TryParse(query)?.Topic,
            _ => null,
        };

    // The first argument is the view's id. A view also waits for an earlier join of its topic, on which its authorization may depend.
    private static object?[] SubjectsOfView(IReadOnlyList<object?> arguments) =>
        TopicOf(arguments) is { } topic ? [(Subject.View, arguments[0]), topic] : [(Subject.View, arguments[0])];

    // A long key list arrives in several calls. A filter of SubscribeKeys expects the whole list, so the last call shows it all keys.
    private static List<string> KeysOfPart(HubInvocationContext call)
    {
        if (call.HubMethodArguments is not [IReadOnlyList<string> keys, int offset, int total])
            return [];

        var completesList = offset > 0 && keys.Count == total - offset;
        return completesList ? [.. ConnectionCalls.Of(call.Context).Client.Presences.Keys.EarlierParts, .. keys] : [.. keys];
    }

    private static HubCall[] WatchCallsOf(object? id, JsonElement json)
    {
        if (TryParse(json) is not { } query)
            return [];

        // An extended page query (search, prefix, group or anchor row) can reach any row, so filters see it as a page at a huge offset.
        const int FarOffset = 1_000_000_000;
        if (query.Search is { } search)
            return
            [
                .. PageCalls(query.Topic!, FarOffset, query.Limit),
                new(nameof(PresenceHub.WatchPresenceView), id, AsPrefix(json, search)),
            ];
        if (query.Topic is { } topic)
            return query.IsExtended ? PageCalls(topic, FarOffset, query.Limit) : [new(nameof(PresenceHub.Watch), topic)];

        var counts = query.Topics.Select(name => new HubCall(nameof(PresenceHub.WatchCount), name));
        return query.IsExtended ? [.. counts, .. query.Topics.SelectMany(name => PageCalls(name, offset: 0, query.Preview))] : [.. counts];

        // A filter may guard a topic's users in Watch, or only in plain page views, so it sees both calls.
        HubCall[] PageCalls(string name, int offset, int limit)
        {
            var page = JsonElement.Parse($$"""{"topic":"{{JsonEncodedText.Encode(name)}}","offset":{{offset}},"limit":{{limit}}}""");
            return [new(nameof(PresenceHub.Watch), name), new(nameof(PresenceHub.WatchPresenceView), id, page)];
        }
    }

    // For filters that know prefix queries but not searches. Every match has a word that starts with the longest word of the search.
    private static JsonElement AsPrefix(JsonElement query, string search)
    {
        var prefix = JsonEncodedText.Encode(Words.Split(TypedText.TrimUnfinished(search)).MaxBy(word => word.Length) ?? search);
        var others = query.EnumerateObject().Where(member => member.Name.ToLowerInvariant() is not ("search" or "prefix"));
        return JsonElement.Parse($$"""{{{string.Join(',', others)}},"prefix":"{{prefix}}"}""");
    }

    /// <returns>Null for an invalid query, which the method itself rejects.</returns>
    private static ViewQuery? TryParse(JsonElement query)
    {
        try
        {
            return ViewQueryJson.Parse(query);
        }
        catch (Exception invalid) when (Refusal.Of(invalid) is not null)
        {
            return null;
        }
    }
}
