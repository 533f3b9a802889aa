using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Handlers;
using PresenceTracker.Host.Webhooks;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Host.Webhooks;

/// <summary>A receiver that fails to process some events, on virtual time.</summary>
public sealed class WebhookRetryTests : VirtualNodesTest, IDisposable
{
    private static readonly Owner Tab = Owner.Connection("tab");

    private readonly Receiver _receiver = new();
    private WebhookSender? _sender;
    private EventReporter? _reporter;

    public void Dispose()
    {
        _reporter?.Dispose();
        _sender?.Dispose();
        _receiver.Dispose();
    }

    [Theory]
    [InlineData(HttpStatusCode.InternalServerError)]
    [InlineData(HttpStatusCode.UnprocessableEntity)]
    [InlineData(HttpStatusCode.GatewayTimeout)]
    public async Task A_thousand_failing_keys_delay_no_other_key_by_more_than_a_second(HttpStatusCode status)
    {
        var tracker = await StartAsync();
        (_receiver.Status, _receiver.Fails) = (status, change => change.StartsWith("bad", StringComparison.Ordinal));
        var keys = Enumerable.Range(0, 1_000).Select(n => $"bad{n}").Prepend("first").Append("last");
        await tracker.TrackManyAsync([.. keys.Select(key => new TrackRequest(Room, key, Tab, Meta.Empty))]);

        for (var second = 1; second <= 3; second++)
        {
            await tracker.TrackAsync(Room, $"user{second}", Tab);
            await Time.AdvanceAsync(Seconds(1));
            Assert.Equal(2 + second, _receiver.Accepted.Count);
        }

        _receiver.Fails = _ => false;
        await Time.AdvanceAsync(Seconds(12));
        Assert.Equal(1_005, _receiver.Accepted.Count);
    }

    [Fact]
    public async Task A_thousand_keys_on_which_the_receiver_hangs_delay_no_other_key_once_the_first_batch_has_timed_out()
    {
        var tracker = await StartAsync();
        (_receiver.Status, _receiver.Fails) = (null, change => change.StartsWith("bad", StringComparison.Ordinal));
        var keys = Enumerable.Range(0, 1_000).Select(n => $"bad{n}").Prepend("first").Append("last");
        await tracker.TrackManyAsync([.. keys.Select(key => new TrackRequest(Room, key, Tab, Meta.Empty))]);

        await Time.AdvanceAsync(Seconds(16));
        for (var second = 1; second <= 40; second++)
        {
            await tracker.TrackAsync(Room, $"user{second}", Tab);
            await Time.AdvanceAsync(Seconds(1));
            Assert.Equal(2 + second, _receiver.Accepted.Count);
        }

        _receiver.Fails = _ => false;
        await Time.UntilAsync(() => _receiver.Accepted.Count == 1_042);
    }

    [Fact]
    public async Task A_leave_ends_the_retries_of_an_unreadable_update_while_other_events_succeed()
    {
        var tracker = await StartAsync();
        _receiver.Fails = change => change == "eve updated";
        await tracker.TrackAsync(Room, "eve", Tab);
        await tracker.UpdateAsync(Room, "eve", Tab, new { name = 7 });
        await tracker.UntrackAsync(Room, "eve", Tab);
        await Time.AdvanceAsync(Seconds(0.1));

        await tracker.TrackAsync(Room, "ann", Tab);
        await Time.AdvanceAsync(Seconds(10));

        Assert.Equal(["eve joined", "ann joined", "eve left"], _receiver.Accepted.Take(3));
    }

    [Theory]
    [InlineData(HttpStatusCode.InternalServerError)]
    [InlineData(HttpStatusCode.ServiceUnavailable)]
    public async Task An_outage_loses_no_event_and_keeps_the_order_of_each_key(HttpStatusCode status)
    {
        var tracker = await StartAsync();
        (_receiver.Status, _receiver.Fails) = (status, _ => true);
        for (var visit = 0; visit < 300; visit++)
        {
            await tracker.TrackAsync(Room, $"user{visit % 3}", Tab);
            await tracker.UntrackAsync(Room, $"user{visit % 3}", Tab);
            await Time.RunAsync(tracker.WaitForIdleAsync());
        }

        await Time.AdvanceAsync(Seconds(120));
        _receiver.Fails = _ => false;
        await Time.AdvanceAsync(Seconds(12));

        var alternating = Enumerable.Range(0, 200).Select(index => index % 2 == 0 ? "joined" : "left");
        var byKey = _receiver.Accepted.Select(change => change.Split(' ')).GroupBy(words => words[0], words => words[1]);
        Assert.Equal(600, _receiver.Accepted.Count);
        Assert.All(byKey, changes => Assert.Equal(alternating, changes));
        Assert.InRange(_receiver.Failures, 3, 100);
    }

    private async Task<Tracker> StartAsync()
    {
        var tracker = (await StartClusterAsync(count: 1))[0].Tracker;
        _sender = new WebhookSender(
            new("http://receiver.test"),
            () => [new byte[32]],
            tracker.Self.Address,
            Time,
            NullLogger.Instance,
            _receiver
        );
        _reporter = new EventReporter(tracker, WebhookSender.Name, _sender, NullLogger.Instance);
        await Time.RunAsync(_reporter.StartAsync());

        // The first reset, and the joins that follow it, are over by then.
        await Time.AdvanceAsync(Seconds(20));
        return tracker;
    }

    /// <summary>Processes each request in one transaction. An event is its key and its kind, as in "ann joined".</summary>
    private sealed class Receiver : HttpMessageHandler
    {
        private int _failures;

        /// <summary>The response to a failure, or null to send none.</summary>
        public HttpStatusCode? Status { get; set; } = HttpStatusCode.InternalServerError;

        public Func<string, bool> Fails { get; set; } = _ => false;

        public ConcurrentQueue<string> Accepted { get; } = new();

        public int Failures => _failures;

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var events = JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!["data"]!["events"]!.AsArray();
            var changes = events
                .Where(change => change!["key"] is not null)
                .Select(change => $"{change!["key"]} {change["event"]}")
                .ToList();
            if (changes.Any(Fails))
            {
                Interlocked.Increment(ref _failures);
                if (Status is null)
                    await Task.Delay(Timeout.Infinite, cancellationToken);
                return new HttpResponseMessage(Status!.Value);
            }

            changes.ForEach(Accepted.Enqueue);
            return new HttpResponseMessage(HttpStatusCode.OK);
        }
    }
}
