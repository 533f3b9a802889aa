using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Handlers;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Host.Webhooks;

/// <summary>Webhooks, the event stream and last-seen times of the standalone server.</summary>
/// <remarks>
/// The nodes that send webhooks (reporters) divide the topics among themselves. After a possible loss they send a reset event, which tells
/// the receiver to discard its list, and then a join for every presence.
/// </remarks>
public sealed class WebhookTests
{
    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public async Task Failed_batch_is_retried()
    {
        await using var backend = await WebhookBackend.StartAsync(failures: 2);
        await using var node = await HostNode.StartAsync(backend.Arguments);

        var joined = await node.PutAsync("room:1", "ann", """{"device":"phone"}""");

        await Expect.UntilAsync(() => !backend.Events.IsEmpty, "ann's join");
        var change = Assert.Single(backend.Events);
        var since = change["since"]!.GetValue<DateTimeOffset>();
        Assert.InRange(since, DateTimeOffset.UtcNow - Expect.WaitTimeout, DateTimeOffset.UtcNow);
        change.Remove("since");
        var at = change["at"]!.GetValue<DateTimeOffset>();
        Assert.InRange(at, DateTimeOffset.UtcNow - Expect.WaitTimeout, DateTimeOffset.UtcNow);
        change.Remove("at");
        Assert.Equal(
            $$$"""{"id":"{{{joined}}}-joined","event":"joined","topic":"room:1","key":"ann","keyChange":"came","meta":{"device":"phone"},"ref":"{{{joined}}}","node":"{{{node.Tracker.Self.Address}}}"}""",
            change.ToJsonString()
        );

        // The first node of a cluster begins with a reset, which the receiver rejected twice.
        var reset = Assert.Single(backend.Resets);
        Assert.Equal(["id", "event", "at"], reset.Select(field => field.Key));
        Assert.True(reset["at"]!.GetValue<DateTimeOffset>() < at, "The join must be later than the reset.");
        Assert.Equal([3, 1], backend.Requests.GroupBy(id => id).Select(requests => requests.Count()));
    }

    [Fact]
    public async Task The_last_node_reports_its_leaves_when_it_stops()
    {
        await using var backend = await WebhookBackend.StartAsync();
        await using var node = await HostNode.StartAsync(backend.Arguments);
        await node.PutAsync("room:1", "ann");
        await Expect.UntilAsync(() => !backend.Events.IsEmpty, "ann's join");

        await node.StopAsync().InTime();

        Assert.Equal(["came", "went"], backend.Events.Select(change => (string?)change["keyChange"]));
    }

    [Fact]
    public async Task Metrics_and_node_status_do_not_count_the_registration_of_a_reporter()
    {
        await using var backend = await WebhookBackend.StartAsync();
        await using var node = await HostNode.StartAsync(backend.Arguments);
        using var metrics = new MeterProbe(node.Tracker.Self.Address);
        await Expect.UntilAsync(() => node.Tracker.Count(Tracker.HandlersTopic).Metas == 1, "the node to register");

        string[] names = ["presence.presences", "presence.presences.own", "presence.topics", "presence.changes"];
        Assert.All(names, name => Assert.Equal(0, metrics.Read(name)));
        Assert.Equal(0, node.Tracker.Nodes[0].PresenceCount);

        await node.PutAsync("room:1", "ann");
        Assert.All(names, name => Assert.Equal(1, metrics.Read(name)));
    }

    [Fact]
    public async Task Node_that_receives_410_stops_being_a_reporter()
    {
        await using var backend = await WebhookBackend.StartAsync(failures: 1, failureStatus: 410);
        await using var node = await HostNode.StartAsync(backend.Arguments);

        // A node registers before its first request.
        await Expect.UntilAsync(
            () => !backend.Requests.IsEmpty && node.Tracker.Count(Tracker.HandlersTopic).Metas == 0,
            "the node to remove its registration"
        );

        Assert.Single(backend.Requests);
    }

    /// <summary>Receivers limit the size of a request. For example, Express for Node.js accepts 100 KB by default.</summary>
    [Fact]
    public async Task Batch_that_is_too_large_is_split()
    {
        await using var backend = await WebhookBackend.StartAsync(bytesMax: 20_000);
        await using var node = await HostNode.StartAsync(backend.Arguments);
        var line = string.Concat(
            Enumerable.Range(0, 100).Select(n => $$$"""{"topic":"room:1","key":"{{{n}}}","meta":{"text":"{{{new string('x', 2_000)}}}"}}""")
        );

        await node.PostLinesAsync(line);

        await Expect.UntilAsync(
            () => backend.Events.Select(change => (string)change["key"]!).Distinct().Count() == 100,
            "all events to arrive"
        );
    }

    [Fact]
    public async Task Meta_with_line_breaks_is_one_stream_event()
    {
        await using var node = await HostNode.StartAsync();
        await node.PutAsync("room:1", "ann", "{\"device\":\r\n\"phone\"}\n");

        await using var events = await EventReader.OpenAsync(node.Http, "/api/events?prefix=room:");

        Assert.Equal("phone", (string)(await events.NextAsync("present"))["meta"]!["device"]!);
    }

    [Fact]
    public async Task Update_event_has_the_previous_ref()
    {
        await using var node = await HostNode.StartAsync();
        var joined = await node.PutAsync("room:1", "ann");
        await using var events = await EventReader.OpenAsync(node.Http, "/api/events?prefix=room:");
        await events.NextAsync("present");
        Assert.Equal("synced", (await events.NextAsync())?.EventType);

        var updated = await node.PutAsync("room:1", "ann", """{"device":"phone"}""");

        var change = await events.NextAsync("updated");
        Assert.Equal((updated, joined), ((string)change["ref"]!, (string)change["previousRef"]!));
    }

    /// <summary>The nodes that send webhooks register in an internal topic.</summary>
    [Fact]
    public async Task Internal_topics_are_not_listed()
    {
        await using var backend = await WebhookBackend.StartAsync();
        await using var node = await HostNode.StartAsync(backend.Arguments);
        await Expect.UntilAsync(() => node.Tracker.Count(Tracker.HandlersTopic).Metas > 0, "the node to register");
        await node.PutAsync("room:1", "ann");

        Assert.Equal("""{"topics":[{"topic":"room:1","keys":1,"metas":1}]}""", (await node.GetAsync("/api/topics?limit=1")).ToJsonString());
    }

    [Fact]
    public void Outage_is_retried_for_an_hour_and_rejection_for_a_minute()
    {
        Assert.InRange(TimeoutFor(isRejection: false, new RetrySchedule(_clock)), TimeSpan.FromMinutes(58), TimeSpan.FromMinutes(60));
        Assert.InRange(TimeoutFor(isRejection: true, new RetrySchedule(_clock)), TimeSpan.FromSeconds(45), TimeSpan.FromSeconds(60));
    }

    [Fact]
    public void Retry_time_for_rejections_starts_at_the_first_rejection()
    {
        var retries = new RetrySchedule(_clock);
        for (var began = _clock.GetTimestamp(); _clock.GetElapsedTime(began) < TimeSpan.FromMinutes(10); )
        {
            _clock.Advance(retries.Next(isRejection: false)!.Value);
        }

        Assert.InRange(TimeoutFor(isRejection: true, retries), TimeSpan.FromSeconds(45), TimeSpan.FromSeconds(60));
    }

    [Fact]
    public void A_receiver_that_recovers_from_a_long_outage_is_retried_within_ten_seconds()
    {
        var retries = new RetrySchedule(_clock);

        Assert.Equal(TimeSpan.FromSeconds(10), Enumerable.Range(0, 20).Max(_ => retries.Next(isRejection: false)));
    }

    private TimeSpan TimeoutFor(bool isRejection, RetrySchedule retries)
    {
        var began = _clock.GetTimestamp();
        while (retries.Next(isRejection) is { } wait)
            _clock.Advance(wait);
        return _clock.GetElapsedTime(began);
    }
}
