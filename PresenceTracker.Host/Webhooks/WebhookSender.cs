using System.Buffers;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using PresenceTracker.Diagnostics;
using PresenceTracker.Handlers;
using PresenceTracker.Host.Http;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Host.Webhooks;

/// <summary>
/// Posts events to a receiver, with the signatures and the retry rules of Standard Webhooks (standardwebhooks.com). Thread-safe.
/// </summary>
/// <remarks>
/// If the receiver fails to process a batch, or takes too long, one of its events may be the cause. Each is then posted alone, and retried
/// like a handler's event, so that it delays only its own key. Any other failure concerns the endpoint, and the batch is retried whole.
/// </remarks>
internal sealed partial class WebhookSender : IEventReceiver, IDisposable
{
    /// <summary>The name under which the nodes register as reporters, and that the log shows.</summary>
    public const string Name = "webhooks";

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(15);

    // Shorter than the response timeout, which distinguishes an unreachable receiver from one that hangs on an event.
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    // Longer than a backoff plus the timeout. If no attempt has failed for this long, nothing is being retried.
    private static readonly TimeSpan FailureLifetime = TimeSpan.FromSeconds(30);

    private readonly Uri _url;

    // The path and the query may contain a secret, so only this part is logged.
    private readonly string _origin;
    private readonly Func<IReadOnlyList<byte[]>> _secrets;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly HttpClient _http;
    private readonly HandlerCalls _singleEvents;
    private readonly NodeMeter _meter;
    private readonly Counter<long> _sent;
    private readonly Counter<long> _dropped;
    private readonly Lock _gate = new();

    // When the latest failure expires; 0 once a retry has succeeded.
    private long _failingUntilTicks;
    private long _deliveredCount;

    // A batch that times out holds up its shard meanwhile, so no batch is sent for a while after one.
    private long _postsAloneUntilTicks;

    // Retry-After and 410 are about the endpoint, so they apply to the batches of all shards.
    private long _pausedUntilTicks;
    private readonly TaskCompletionSource _gone = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="secrets">Returns the current signing secrets. Each request has one signature per secret.</param>
    /// <param name="node">The address of this node, for metrics.</param>
    /// <param name="transport">Null for the network.</param>
    public WebhookSender(
        Uri url,
        Func<IReadOnlyList<byte[]>> secrets,
        string node,
        TimeProvider clock,
        ILogger logger,
        HttpMessageHandler? transport = null
    )
    {
        _url = new UriBuilder(url) { UserName = "", Password = "" }.Uri;
        (_origin, _secrets, _clock, _logger) = (_url.GetLeftPart(UriPartial.Authority), secrets, clock, logger);

        _http = new HttpClient(transport ?? new ReconnectingHandler(ConnectTimeout)) { Timeout = Timeout.InfiniteTimeSpan };
        _http.DefaultRequestHeaders.UserAgent.Add(new ProductInfoHeaderValue(HostProgram.Name, HostProgram.Version));
        if (url.UserInfo.Length > 0)
        {
            // A user name alone has an empty password.
            var user = Uri.UnescapeDataString(url.UserInfo.Contains(':', StringComparison.Ordinal) ? url.UserInfo : $"{url.UserInfo}:");
            _http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(user)));
        }

        // The metric of failing requests reports an outage, so the health check does not.
        _singleEvents = new HandlerCalls(new SingleEventHandler(this), Name, clock, new HandlerOutages(), logger);
        _meter = new NodeMeter(node);
        _sent = _meter.Counter("presence.webhooks.sent", "{event}", "Events that the webhook receiver accepted.");
        _dropped = _meter.Counter(
            "presence.webhooks.dropped",
            "{event}",
            "Webhook events dropped after the last retry, after a 410 response, or at shutdown."
        );

        _meter.Gauge<long>(
            "presence.webhooks.stopped",
            () => Gone.IsCompleted ? 1 : 0,
            "{node}",
            "1 if this node has stopped sending webhooks after a 410 response."
        );

        _meter.Gauge<long>(
            "presence.webhooks.failing",
            () => Now.Ticks < Volatile.Read(ref _failingUntilTicks) ? 1 : 0,
            "{node}",
            "1 while this node retries webhook requests that have failed; otherwise 0."
        );

        // Prometheus sees no increase in a counter whose first sample is already above zero.
        CountDropped(0);
    }

    private enum Outcome
    {
        Delivered,
        Dropped,
        TooLarge,
        Unprocessed,
    }

    /// <summary>Completes when the receiver has answered 410, which asks for no more requests.</summary>
    public Task Gone => _gone.Task;

    public long DeliveredCount => Volatile.Read(ref _deliveredCount);

    private TimeSpan Now => _clock.GetElapsedTime(0);

    public void CountDropped(int count) => _dropped.Add(count, _meter.Node);

    /// <param name="isRetry">Whether the caller is making up for events that were dropped earlier. There is then only one attempt.</param>
    public async Task<BatchResult> SendAsync(IReadOnlyList<HandlerEvent> events, bool isRetry, CancellationToken cancellationToken)
    {
        var indexesByIsAlone = Enumerable.Range(0, events.Count).ToLookup(index => !isRetry && MustPostAlone(events[index]));
        List<int> together = [.. indexesByIsAlone[false]];
        List<int> alone = [.. indexesByIsAlone[true]];
        List<int> dropped = [];
        var outcomes = await PostBatchAsync(together.ConvertAll(index => events[index]), isRetry, cancellationToken);
        foreach (var (index, outcome) in together.Zip(outcomes))
        {
            if (outcome == Outcome.Delivered)
                _singleEvents.OnDelivered(events[index]);
            else if (outcome == Outcome.Unprocessed)
                alone.Add(index);
            else
                dropped.Add(index);
        }

        var singles = await _singleEvents.HandleAsync(
            alone.ConvertAll(index => events[index]),
            mayPause: together.Count == 0,
            cancellationToken
        );
        cancellationToken.ThrowIfCancellationRequested();
        dropped.AddRange(singles.Dropped.Select(position => alone[position]));

        // With isRetry, the batch stands in for events that were dropped earlier, and those have already been counted.
        if (!isRetry && dropped.Count > 0)
            CountDropped(dropped.Count);
        return new BatchResult([.. singles.Postponed.Select(position => alone[position])], dropped);
    }

    public async Task<bool> ResetAsync(DateTimeOffset before, bool isRetry, CancellationToken cancellationToken)
    {
        var body = BodyOf(json => EventJson.WriteReset(json, before));
        var isDelivered = await PostAsync(count: 1, body, isRetry, canPostAlone: false, cancellationToken) == Outcome.Delivered;
        if (!isDelivered && !isRetry)
            CountDropped(1);
        return isDelivered;
    }

    public void Dispose()
    {
        _http.Dispose();
        _meter.Dispose();
    }

    // These stand for an exception of the application's code, a body that fails its validation, and code that hangs.
    private static bool MayBeCausedByEvent(HttpStatusCode? status) =>
        status
            is HttpStatusCode.InternalServerError
                or HttpStatusCode.BadRequest
                or HttpStatusCode.UnprocessableEntity
                or HttpStatusCode.GatewayTimeout;

    private bool MustPostAlone(HandlerEvent next) => Now.Ticks < Volatile.Read(ref _postsAloneUntilTicks) || _singleEvents.IsPending(next);

    /// <returns>The outcome of each event.</returns>
    private async Task<List<Outcome>> PostBatchAsync(List<HandlerEvent> events, bool isRetry, CancellationToken cancellationToken)
    {
        if (events.Count == 0)
            return [];

        var body = BodyOf(json => events.ForEach(next => EventJson.Write(json, next.Change, next.Key)));
        var outcome = await PostAsync(events.Count, body, isRetry, canPostAlone: !isRetry, cancellationToken);
        if (outcome != Outcome.TooLarge)
            return events.ConvertAll(_ => outcome);

        // After a 413, send each half separately. Many web frameworks accept at most 100 KB by default.
        var (firstHalf, secondHalf) = (events[..(events.Count / 2)], events[(events.Count / 2)..]);
        var outcomes = await PostBatchAsync(firstHalf, isRetry, cancellationToken);

        // A key's later event must not pass one that is still to be posted alone.
        if (outcomes.Contains(Outcome.Unprocessed))
            outcomes.AddRange(secondHalf.Select(_ => Outcome.Unprocessed));
        else
            outcomes.AddRange(await PostBatchAsync(secondHalf, isRetry, cancellationToken));
        return outcomes;
    }

    private async Task<Outcome> PostAsync(int count, byte[] body, bool isRetry, bool canPostAlone, CancellationToken cancellationToken)
    {
        var id = $"msg_{Guid.NewGuid():N}";
        var retries = new RetrySchedule(_clock);
        for (var isFirst = true; await WaitUntilAllowedAsync(cancellationToken); isFirst = false)
        {
            var (error, status) = await TryPostAsync(id, body, cancellationToken);
            if (error is null)
            {
                CountDelivered(count);

                // Only a repeated delivery proves a recovery, because a new batch can succeed while the receiver keeps rejecting another.
                if ((isRetry || !isFirst) && Interlocked.Exchange(ref _failingUntilTicks, 0) != 0)
                    LogRecovered(_origin);
                return Outcome.Delivered;
            }

            if (status == HttpStatusCode.RequestEntityTooLarge && count > 1)
                return Outcome.TooLarge;

            OnFailed(status);
            if (status == HttpStatusCode.Gone || isRetry)
                break;
            if (canPostAlone && status == HttpStatusCode.GatewayTimeout)
                Volatile.Write(ref _postsAloneUntilTicks, (Now + FailureLifetime).Ticks);
            if (canPostAlone && MayBeCausedByEvent(status))
                return Outcome.Unprocessed;

            var isRejection =
                (int?)status is >= 400 and < 500 && status is not (HttpStatusCode.RequestTimeout or HttpStatusCode.TooManyRequests);
            if (retries.Next(isRejection) is not { } backoff)
            {
                LogDropped(count, _origin, error);
                break;
            }

            if (isFirst)
                LogFailed(_origin, error);

            await Task.Delay(RetrySchedule.WithJitter(backoff), _clock, cancellationToken);
        }

        return Outcome.Dropped;
    }

    /// <summary>Makes one attempt, and throws if it fails.</summary>
    private async Task PostAloneAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken)
    {
        if (!await WaitUntilAllowedAsync(cancellationToken))
            throw new HttpRequestException("The receiver has answered 410.");

        // Standard Webhooks requires the same id for each attempt.
        var (error, status) = await TryPostAsync($"msg_{change.Id}", BodyOf(json => EventJson.Write(json, change, key)), cancellationToken);
        if (error is not null)
        {
            OnFailed(status);
            throw new HttpRequestException(error);
        }

        CountDelivered(1);
    }

    private void CountDelivered(int count)
    {
        _sent.Add(count, _meter.Node);
        Interlocked.Add(ref _deliveredCount, count);
    }

    private void OnFailed(HttpStatusCode? status)
    {
        if (status != HttpStatusCode.Gone)
            Volatile.Write(ref _failingUntilTicks, Math.Max(Now.Ticks, Volatile.Read(ref _pausedUntilTicks)) + FailureLifetime.Ticks);
        else if (_gone.TrySetResult())
            LogGone(_origin);
    }

    /// <summary>Waits for as long as the receiver has asked.</summary>
    /// <returns>False if the receiver wants no more requests.</returns>
    private async Task<bool> WaitUntilAllowedAsync(CancellationToken cancellationToken)
    {
        while (TimeSpan.FromTicks(Volatile.Read(ref _pausedUntilTicks)) - Now is var pause && pause > TimeSpan.Zero)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Ceiling(pause.TotalMilliseconds)), _clock, cancellationToken);
        }

        return !Gone.IsCompleted;
    }

    /// <returns>The error, or null on success; and the status, which is 504 for a timeout and null without a connection.</returns>
    private async Task<(string? Error, HttpStatusCode? Status)> TryPostAsync(string id, byte[] body, CancellationToken cancellationToken)
    {
        var timestamp = _clock.GetUtcNow().ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        using var request = new HttpRequestMessage(HttpMethod.Post, _url) { Content = new ByteArrayContent(body) };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        request.Headers.Add("webhook-id", id);
        request.Headers.Add("webhook-timestamp", timestamp);
        byte[] signed = [.. Encoding.ASCII.GetBytes($"{id}.{timestamp}."), .. body];
        var signatures = _secrets().Select(secret => $"v1,{Convert.ToBase64String(HMACSHA256.HashData(secret, signed))}");
        request.Headers.Add("webhook-signature", string.Join(' ', signatures));
        using var timeout = new CancellationTokenSource(ResponseTimeout, _clock);
        using var timeoutOrStop = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, timeoutOrStop.Token);
            if (response.IsSuccessStatusCode)
                return (null, response.StatusCode);

            var pause = ApplyRetryAfter(response) is { } time ? $" and asked for a pause of {time.TotalSeconds:f0} s" : "";
            return ($"The receiver answered {(int)response.StatusCode}{pause}.", response.StatusCode);
        }
        catch (Exception error) when (error is HttpRequestException or SocketException)
        {
            // HttpClient does not wrap the socket's error if the receiver resets the connection just after accepting it.
            return (FailureText.Of(error, _url.PathAndQuery is "/" ? null : _url.PathAndQuery), null);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            if (timeout.IsCancellationRequested)
                return ($"The receiver did not answer within {ResponseTimeout.TotalSeconds} s.", HttpStatusCode.GatewayTimeout);
            return ($"Failed to connect within {ConnectTimeout.TotalSeconds} s.", null);
        }
    }

    /// <summary>Applies the <c>Retry-After</c> header of a failure.</summary>
    /// <returns>Null if the response asks for no pause.</returns>
    private TimeSpan? ApplyRetryAfter(HttpResponseMessage response)
    {
        var header = response.Headers.RetryAfter;
        if ((header?.Delta ?? header?.Date - _clock.GetUtcNow()) is not { Ticks: > 0 } asked)
            return null;

        var pause = asked < RetrySchedule.RetryTime ? asked : RetrySchedule.RetryTime;
        lock (_gate)
            _pausedUntilTicks = Math.Max(_pausedUntilTicks, (Now + pause).Ticks);
        return pause;
    }

    private byte[] BodyOf(Action<Utf8JsonWriter> write)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            json.WriteString("type", "presence.events");
            json.WriteString("timestamp", _clock.GetUtcNow());
            json.WriteStartObject("data");
            json.WriteStartArray("events");
            write(json);
            json.WriteEndArray();
            json.WriteEndObject();
            json.WriteEndObject();
        }

        return body.WrittenSpan.ToArray();
    }

    [LoggerMessage(5020, LogLevel.Warning, "Webhook delivery to {Url} failed and will be retried: {Error}")]
    private partial void LogFailed(string url, string error);

    [LoggerMessage(
        5021,
        LogLevel.Error,
        "Dropped {Count} webhook events for {Url}. The current state of the affected users (keys) will be sent later. Last error: {Error}"
    )]
    private partial void LogDropped(int count, string url, string error);

    [LoggerMessage(5022, LogLevel.Error, "The webhook receiver {Url} answered 410 Gone. This node stops sending until it is restarted.")]
    private partial void LogGone(string url);

    [LoggerMessage(5023, LogLevel.Information, "Webhook delivery to {Url} has recovered.")]
    private partial void LogRecovered(string url);

    private sealed class SingleEventHandler(WebhookSender sender) : IPresenceHandler
    {
        public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken) =>
            new(sender.PostAloneAsync(change, key, cancellationToken));
    }
}
