namespace PresenceTracker.Tests.Host.Events;

/// <summary>Each event's data is one line, also for a reader that splits lines as Python's <c>splitlines</c> does.</summary>
[Collection(SharedHostCollection.Name)]
public sealed class LineBreakTests(SharedHost host)
{
    private const string Unescaped = "é\u0085€\u2028😀\u2029";
    private const string Breaks = "\n\r\v\f\u001c\u001d\u001e" + Unescaped;

    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));
    private static readonly char[] Separators = [.. "\n\r\v\f\u001c\u001d\u001e\u0085\u2028\u2029"];

    private readonly HostNode _node = host.Node;
    private readonly string _topic = host.NewTopic() + Unescaped;

    /// <summary>A large state is written in several parts, whose ends can fall inside a character.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    [InlineData(60)]
    public async Task A_topic_stream_escapes_line_breaks_in_states_diffs_and_messages(int users)
    {
        var text = string.Concat(Enumerable.Repeat("\u2028\u0085\u2029", 480));
        var json = $$"""{"text":"{{text}}"}""";
        for (var user = 0; user < users; user++)
            await _node.Tracker.TrackAsync(_topic, $"{user}{Breaks}", Lease, Metas.Parse(json));
        await using var events = await _node.WatchAsync(_topic, "?messages=true");

        var state = (await NextAsync(events, "presence_state")).AsObject();
        Assert.Equal(Enumerable.Repeat(text, users), state.Select(entry => (string?)entry.Value!["metas"]![0]!["text"]));

        await _node.Tracker.TrackAsync(_topic, Breaks, Lease);
        Assert.NotNull((await NextAsync(events, "presence_diff"))["joins"]![Breaks]);

        var path = HostNode.PathOf(_topic, $"messages?name={Uri.EscapeDataString(Unescaped)}");
        (await _node.Http.PostAsync(path, new StringContent($"[\r\n\"{Unescaped}\"]"))).EnsureSuccessStatusCode();
        var message = await NextAsync(events, "message");
        Assert.Equal((Unescaped, Unescaped), ((string?)message["name"], (string?)message["payload"]![0]));
    }

    [Fact]
    public async Task The_stream_of_all_topics_escapes_line_breaks_in_names_metas_and_reasons()
    {
        await _node.Tracker.TrackAsync(_topic, Breaks, Lease, Metas.Parse($"{{\r\n\"text\":\"{Unescaped}\"}}"));
        await using var events = await EventReader.OpenAsync(_node.Http, $"/api/events?prefix={Uri.EscapeDataString(_topic)}");

        var present = await NextAsync(events, "present");
        Assert.Equal((_topic, Breaks, Unescaped), ((string?)present["topic"], (string?)present["key"], (string?)present["meta"]!["text"]));

        await NextAsync(events, "synced");
        await _node.Tracker.UntrackKeyAsync(_topic, Breaks, reason: Breaks);
        Assert.Equal(Breaks, (string?)(await NextAsync(events, "left"))["reasonText"]);
    }

    private static async Task<JsonNode> NextAsync(EventReader events, string type)
    {
        var next = Assert.NotNull(await events.NextAsync());
        Assert.Equal(type, next.EventType);
        Assert.Equal(-1, (next.EventId + next.Data).IndexOfAny(Separators));
        return JsonNode.Parse(next.Data)!;
    }
}
