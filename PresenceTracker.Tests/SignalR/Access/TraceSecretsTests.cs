namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>ASP.NET Core puts the query of each request into its span.</summary>
public sealed class TraceSecretsTests : WebServerTest
{
    [Theory]
    [InlineData("/socket/websocket", "vsn=2.0.0&apikey=secret&log_level=info", "vsn=2.0.0&apikey=REDACTED&log_level=info")]
    [InlineData("/socket/longpoll", "token=secret&vsn=2.0.0", "token=REDACTED&vsn=2.0.0")]
    [InlineData("/hubs/presence", "presence_client=secret&Access_Token=secret", "presence_client=REDACTED&Access_Token=REDACTED")]
    [InlineData("/mistyped", "apikey=secret", "apikey=REDACTED")]
    [InlineData("/own", "token=next-page", "token=next-page")]
    public async Task A_span_has_no_secret_of_ours_in_its_query(string path, string query, string expected)
    {
        var trace = ActivityTraceId.CreateRandom();
        var recorded = new TaskCompletionSource<object?>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Microsoft.AspNetCore",
            Sample = (ref options) => options.Parent.TraceId == trace ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = span => _ = span.TraceId == trace && recorded.TrySetResult(span.GetTagItem("url.query")),
        };
        ActivitySource.AddActivityListener(listener);
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync());
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{path}?{query}");
        request.Headers.Add("traceparent", $"00-{trace}-{ActivitySpanId.CreateRandom()}-01");

        using var response = await app.Http.SendAsync(request);

        Assert.Equal(expected, await recorded.Task.InTime());
    }
}
