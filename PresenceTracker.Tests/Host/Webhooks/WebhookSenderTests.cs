using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Handlers;
using PresenceTracker.Host.Webhooks;
using PresenceTracker.Subscriptions;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Host.Webhooks;

/// <summary>How the sender reacts to the responses of a receiver, on virtual time.</summary>
public sealed class WebhookSenderTests : IDisposable
{
    private const string Node = "webhook-sender:1";

    private static readonly HandlerEvent[] Batch =
    [
        new(
            PresenceEvent.Joined(
                new Presence(
                    new ReplicaId(new NodeId("a:1", default), 0, 0),
                    1,
                    new PresenceId("room:1", "ann", "lease:http"),
                    "r1",
                    Meta.Empty,
                    default
                )
            ),
            KeyChange.Came
        ),
    ];

    private readonly FakeTimeProvider _clock = new();
    private readonly RecordingLoggerProvider _log = new("webhooks");
    private readonly ScriptedReceiver _receiver;
    private readonly WebhookSender _sender;

    public WebhookSenderTests()
    {
        _receiver = new ScriptedReceiver(_clock);
        var url = new Uri("https://backend.example/hooks/secret-path?token=secret-query");
        _sender = new WebhookSender(url, () => [new byte[32], new byte[24]], Node, _clock, _log.CreateLogger("webhooks"), _receiver);
    }

    [Theory]
    [InlineData(429, "120", 120)]
    [InlineData(503, "120", 120)]
    [InlineData(429, "Sat, 01 Jan 2000 00:05:00 GMT", 300)]
    [InlineData(429, "86400", 3600)]
    public async Task Retry_After_pauses_all_batches(int status, string header, int seconds)
    {
        var began = _clock.GetUtcNow();
        _receiver.Answers.Enqueue((status, header));
        var first = SendAsync();
        await _log.NextAsync();
        var second = SendAsync();

        Assert.All(await AdvanceUntilAsync(Task.WhenAll(first, second)), Assert.True);

        Assert.Equal(3, _receiver.Requests.Count);
        Assert.All(_receiver.Requests.Skip(1), request => Assert.InRange((request.At - began).TotalSeconds, seconds, seconds + 60));
    }

    [Fact]
    public async Task Status_410_stops_all_requests_and_is_logged_once()
    {
        using var metrics = new MeterProbe(Node);
        _receiver.Answers.Enqueue((410, null));

        Assert.False(await SendAsync().InTime());
        Assert.False(await SendAsync().InTime());
        Assert.False(await _sender.ResetAsync(_clock.GetUtcNow(), isRetry: false, default).InTime());

        Assert.Single(_receiver.Requests);
        var entry = Assert.Single(_log.Entries);
        Assert.Equal(LogLevel.Error, entry.Level);
        Assert.Contains("410 Gone", entry.Text, StringComparison.Ordinal);
        Assert.Equal(1, metrics.Read("presence.webhooks.stopped"));
    }

    [Fact]
    public async Task Rejected_batch_is_dropped_and_logged_without_the_path_and_query()
    {
        using var metrics = new MeterProbe(Node);
        for (var n = 0; n < 100; n++)
            _receiver.Answers.Enqueue((403, null));

        Assert.False(await AdvanceUntilAsync(SendAsync()));

        Assert.Equal([LogLevel.Warning, LogLevel.Error], _log.Entries.Select(entry => entry.Level));
        Assert.StartsWith("Dropped 1 webhook events for https://backend.example. ", _log.Entries.Last().Text, StringComparison.Ordinal);
        Assert.DoesNotContain(_log.Entries, entry => entry.Text.Contains("secret", StringComparison.Ordinal));
        Assert.Equal(1, metrics.Read("presence.webhooks.dropped"));
    }

    [Theory]
    [InlineData(400)]
    [InlineData(500)]
    public async Task Failed_retry_does_not_block_its_shard(int status)
    {
        _receiver.Answers.Enqueue((status, null));

        Assert.False(await SendAsync(isRetry: true).InTime());

        Assert.Single(_receiver.Requests);
    }

    [Fact]
    public async Task Request_is_retried_if_the_receiver_resets_the_new_connection()
    {
        _receiver.Failures.Enqueue(new SocketException((int)SocketError.NotConnected));

        Assert.True(await AdvanceUntilAsync(SendAsync()));

        Assert.Equal(2, _receiver.Requests.Count);
    }

    [Fact]
    public async Task Recovery_is_logged_once_after_each_outage()
    {
        for (var outage = 1; outage <= 2; outage++)
        {
            for (var n = 0; n < 4; n++)
                _receiver.Answers.Enqueue((503, null));

            await AdvanceUntilAsync(Task.WhenAll(SendAsync(), SendAsync()));
            await SendAsync().InTime();

            Assert.Equal(outage, _log.Entries.Count(entry => entry.Text == "Webhook delivery to https://backend.example has recovered."));
        }
    }

    [Theory]
    [InlineData(503, null)]
    [InlineData(429, "600")]
    public async Task The_receiver_counts_as_failing_until_a_retry_succeeds(int status, string? retryAfter)
    {
        using var metrics = new MeterProbe(Node);
        for (var n = 0; n < 100; n++)
            _receiver.Answers.Enqueue((status, retryAfter));
        var sending = SendAsync();

        for (var seconds = 0; seconds < 300; seconds++)
        {
            Assert.Equal(1, metrics.Read("presence.webhooks.failing"));
            await Task.Run(() => _clock.Advance(TimeSpan.FromSeconds(1)));
        }

        _receiver.Answers.Clear();
        Assert.True(await AdvanceUntilAsync(sending));
        Assert.Equal(0, metrics.Read("presence.webhooks.failing"));
    }

    [Fact]
    public async Task The_receiver_no_longer_counts_as_failing_when_nothing_is_retried()
    {
        using var metrics = new MeterProbe(Node);
        _receiver.Answers.Enqueue((400, null));
        Assert.False(await SendAsync(isRetry: true).InTime());
        Assert.Equal(1, metrics.Read("presence.webhooks.failing"));

        _clock.Advance(TimeSpan.FromSeconds(30));

        Assert.Equal(0, metrics.Read("presence.webhooks.failing"));
    }

    [Fact]
    public async Task An_error_that_repeats_the_request_is_logged_without_the_path_and_query()
    {
        _receiver.Failures.Enqueue(new HttpRequestException("Invalid status line: 'POST /hooks/secret-path?token=secret-query HTTP/1.1'."));

        Assert.True(await AdvanceUntilAsync(SendAsync()));

        Assert.EndsWith("Invalid status line: 'POST (hidden) HTTP/1.1'.", _log.Entries.First().Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Request_has_one_signature_for_each_secret()
    {
        Assert.True(await SendAsync().InTime());

        Assert.Matches(@"^v1,\S{44} v1,\S{44}$", Assert.Single(_receiver.Requests).Signature);
    }

    public void Dispose()
    {
        _sender.Dispose();
        _receiver.Dispose();
        _log.Dispose();
    }

    /// <returns>False if the batch was dropped.</returns>
    private Task<bool> SendAsync(bool isRetry = false)
    {
        // With xUnit's synchronization context, the sender would continue on another thread while the clock advances.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        var sending = IsDeliveredAsync();
        SynchronizationContext.SetSynchronizationContext(context);
        return sending;

        async Task<bool> IsDeliveredAsync() => await _sender.SendAsync(Batch, isRetry, default) is { Dropped: [], Postponed: [] };
    }

    /// <summary>Timers of the fake clock run their continuations on this thread, so time never passes while the sender works.</summary>
    private Task<T> AdvanceUntilAsync<T>(Task<T> sending) =>
        Task.Run(() =>
            {
                for (var seconds = 0; seconds < 2 * 3600 && !sending.IsCompleted; seconds++)
                    _clock.Advance(TimeSpan.FromSeconds(1));
                return sending;
            })
            .InTime();

    /// <summary>Throws the queued failures, returns the queued responses, and then returns 200.</summary>
    private sealed class ScriptedReceiver(TimeProvider clock) : HttpMessageHandler
    {
        public ConcurrentQueue<(int Status, string? RetryAfter)> Answers { get; } = new();

        public ConcurrentQueue<Exception> Failures { get; } = new();

        public ConcurrentQueue<(DateTimeOffset At, string Signature)> Requests { get; } = new();

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Requests.Enqueue((clock.GetUtcNow(), request.Headers.GetValues("webhook-signature").Single()));
            if (Failures.TryDequeue(out var failure))
                throw failure;

            var response = new HttpResponseMessage(Answers.TryDequeue(out var answer) ? (HttpStatusCode)answer.Status : HttpStatusCode.OK);
            if (answer.RetryAfter is { } header)
                response.Headers.Add("Retry-After", header);
            return Task.FromResult(response);
        }
    }
}
