using System.Buffers;
using System.IO.Pipelines;
using System.Net.Http.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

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

    private readonly TaskCompletionSource<long> _writtenBytes = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HubApp _app = null!;

    public async Task InitializeAsync()
    {
        _app = await HubApp.StartInMemoryAsync(map: app => app.Use(AbortMidwayAsync));
        var meta = Metas.From(new { text = new string('x', MetaBytes) });
        await _app.Tracker.TrackManyAsync([
            .. Enumerable.Range(0, Keys).Select(n => new TrackRequest("big", $"u{n}", Owner.Connection("c"), meta)),
        ]);
    }

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Theory]
    [InlineData("presences?abort=token")]
    [InlineData("presences?abort=flush")]
    [InlineData("presences?limit=500&abort=token")]
    [InlineData("presences?limit=500&abort=flush")]
    [InlineData("events?abort=token")]
    [InlineData("events?abort=flush")]
    public Task A_large_list_stops_when_its_request_is_aborted(string resource) => AssertStopsAsync(WebServer.PathOf("big", resource));

    [Theory]
    [InlineData("token")]
    [InlineData("flush")]
    public async Task A_large_poll_response_stops_when_its_request_is_aborted(string signal)
    {
        var poll = "/socket/longpoll?vsn=2.0.0";
        poll += "&token=" + (await _app.Http.GetFromJsonAsync<JsonObject>(poll))!["token"];
        (await _app.Http.PostAsync(poll, new StringContent("""["1","1","big","phx_join",{}]"""))).EnsureSuccessStatusCode();

        await AssertStopsAsync($"{poll}&abort={signal}");
    }

    private async Task AssertStopsAsync(string path)
    {
        // Repeated, because the first poll may return only the reply to the join.
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        while (!_writtenBytes.Task.IsCompleted && !timeout.IsCancellationRequested)
        {
            if (await Record.ExceptionAsync(() => _app.Http.GetStringAsync(path, timeout.Token)) is not null)
                break;
        }

        Assert.InRange(await _writtenBytes.Task.InTime(), AbortAfterBytes, Keys * MetaBytes / 3);
    }

    private async Task AbortMidwayAsync(HttpContext context, RequestDelegate next)
    {
        using var aborted = new CancellationTokenSource();
        var body = new AbortingBody(aborted, isTokenLate: context.Request.Query["abort"] == "flush");
        if (context.Request.Query.ContainsKey("abort"))
        {
            context.Features.Set<IHttpResponseBodyFeature>(body);
            context.RequestAborted = aborted.Token;
        }

        try
        {
            await next(context);
        }
        finally
        {
            if (body.WrittenBytes >= AbortAfterBytes)
                _writtenBytes.SetResult(body.WrittenBytes);
        }
    }

    /// <param name="isTokenLate">True for Kestrel, whose flushes report the abort first. A stream-based body has only the token.</param>
    private sealed class AbortingBody(CancellationTokenSource aborted, bool isTokenLate) : PipeWriter, IHttpResponseBodyFeature
    {
        private readonly ArrayBufferWriter<byte> _written = new();

        public int WrittenBytes => _written.WrittenCount;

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
