using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.Tests.SignalR.Sending;

/// <summary>
/// Writes to an aborted response complete at once. An endpoint that kept encoding would hold its thread, and hundreds of clients that
/// disconnect together would starve the thread pool.
/// </summary>
public sealed class AbortedResponseTests : IAsyncLifetime
{
    private const int Keys = 500;
    private const int MetaBytes = 1_000;
    private const int AbortAfterBytes = 50_000;

    private readonly TaskCompletionSource<AbortingBody> _aborted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HubApp _app = null!;

    public async Task InitializeAsync()
    {
        _app = await HubApp.StartInMemoryAsync("presence.leave-grace = 0 s", add: AddServices, map: app =>
            app.Use(AbortMidwayAsync).UseOutputCache()
        );
        var meta = Metas.From(new { text = new string('x', MetaBytes) });
        await _app.Tracker.TrackManyAsync([
            .. Enumerable.Range(0, Keys).Select(n => new TrackRequest("big", $"u{n}", Owner.Connection("c"), meta)),
        ]);
    }

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Theory]
    [InlineData("/api/topics/big/presences?abort=token")]
    [InlineData("/api/topics/big/presences?abort=flush")]
    [InlineData("/api/topics/big/presences?limit=500&abort=token")]
    [InlineData("/api/topics/big/presences?limit=500&abort=flush")]
    [InlineData("/api/topics/big/events?abort=token")]
    [InlineData("/api/topics/big/events?abort=flush")]
    [InlineData("/api/events?prefix=big&abort=token")]
    [InlineData("/api/events?prefix=big&abort=flush")]
    public Task A_large_list_stops_when_its_request_is_aborted(string path) => AssertStopsAsync(path);

    [Theory]
    [InlineData("token")]
    [InlineData("flush")]
    public async Task A_large_poll_response_and_its_session_end_when_the_request_is_aborted(string signal)
    {
        var poll = "/socket/longpoll?vsn=2.0.0";
        poll += "&token=" + (await _app.Http.GetFromJsonAsync<JsonObject>(poll))!["token"];
        (await _app.Http.PostAsync(poll, new StringContent("""["1","1","big","phx_join",{"key":"gone"}]"""))).EnsureSuccessStatusCode();

        await AssertStopsAsync($"{poll}&abort={signal}");

        await Expect.UntilAsync(() => !_app.Tracker.IsOnline("gone"), "the user to leave");
    }

    [Theory]
    [InlineData("/api/topics/big/presences?cached&abort=token")]
    [InlineData("/api/topics/big/presences?cached&limit=500&abort=token")]
    public async Task An_output_cache_does_not_keep_an_aborted_list(string path)
    {
        await AssertStopsAsync(path);

        Assert.Equal(Keys, (await _app.Http.GetFromJsonAsync<JsonObject>(path))!.Count);
    }

    // With the clock stopped, a session never times out between two polls.
    private static void AddServices(IServiceCollection services) =>
        services
            .AddSingleton<TimeProvider>(new FakeTimeProvider())
            .Configure<PresenceApiOptions>(api => Array.ForEach(["abort", "cached"], api.AllowedQueryParameters.Add))
            .AddOutputCache(cache =>
                cache.AddBasePolicy(policy => policy.With(use => use.HttpContext.Request.Query.ContainsKey("cached")))
            );

    private async Task AssertStopsAsync(string path)
    {
        // Repeated, because the first poll may return only the reply to the join.
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        while (!_aborted.Task.IsCompleted && !timeout.IsCancellationRequested)
        {
            if (await Record.ExceptionAsync(() => _app.Http.GetStringAsync(path, timeout.Token)) is not null)
                break;
        }

        var body = await _aborted.Task.InTime();
        Assert.InRange(body.WrittenBytes, AbortAfterBytes, Keys * MetaBytes / 3);
        Assert.True(body.IsConnectionClosed, "The truncated response ended like a complete one.");
    }

    private async Task AbortMidwayAsync(HttpContext context, RequestDelegate next)
    {
        using var aborted = new CancellationTokenSource();
        var body = new AbortingBody(aborted, isTokenLate: context.Request.Query["abort"] == "flush");
        if (context.Request.Query.ContainsKey("abort") && !_aborted.Task.IsCompleted)
        {
            context.Features.Set<IHttpResponseBodyFeature>(body);
            context.Features.Set<IHttpRequestLifetimeFeature>(body);
        }

        var failure = await Record.ExceptionAsync(() => next(context));
        if (failure is not null)
            _aborted.TrySetException(failure);
        else if (body.WrittenBytes >= AbortAfterBytes)
            _aborted.SetResult(body);
    }

    /// <param name="isTokenLate">Whether flushes report the abort before RequestAborted does, as they can in Kestrel.</param>
    private sealed class AbortingBody(CancellationTokenSource aborted, bool isTokenLate)
        : PipeWriter,
            IHttpResponseBodyFeature,
            IHttpRequestLifetimeFeature
    {
        private readonly ArrayBufferWriter<byte> _written = new();

        public int WrittenBytes => _written.WrittenCount;

        public bool IsConnectionClosed { get; private set; }

        public CancellationToken RequestAborted { get; set; } = aborted.Token;

        public Stream Stream => AsStream();

        public PipeWriter Writer => this;

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var isAborted = WrittenBytes >= AbortAfterBytes;
            if (isAborted && isTokenLate)
                aborted.CancelAfter(TimeSpan.FromMilliseconds(200));
            else if (isAborted)
                aborted.Cancel();
            return new(new FlushResult(isCanceled: false, isCompleted: isAborted && isTokenLate));
        }

        public void Abort() => IsConnectionClosed = true;

        public override void Advance(int bytes) => _written.Advance(bytes);

        public override Memory<byte> GetMemory(int sizeHint = 0) => _written.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => _written.GetSpan(sizeHint);

        public override void CancelPendingFlush() { }

        public override void Complete(Exception? exception = null) { }

        public void DisableBuffering() { }

        public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task CompleteAsync() => Task.CompletedTask;

        public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();
    }
}
