using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Host;

/// <summary>What a Host process sends to a mock OpenTelemetry collector.</summary>
public sealed class TelemetryTests
{
    private const string Grpc = "/opentelemetry.proto.collector.";

    private readonly ConcurrentQueue<(string Path, string UserAgent, string Body)> _requests = new();

    [Theory]
    [InlineData("http/protobuf", "/otlp/v1/metrics", "/otlp/v1/traces", "PRESENCE_OTLP_ENDPOINT=/otlp/")]
    [InlineData("http/protobuf", "/v1/metrics", "/spans", "OTEL_EXPORTER_OTLP_ENDPOINT=", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=/spans")]
    [InlineData("", Grpc + "metrics.v1.MetricsService/Export", Grpc + "trace.v1.TraceService/Export", "PRESENCE_OTLP_ENDPOINT=")]
    public async Task Each_signal_goes_to_its_path_and_spans_have_the_route_but_no_token(
        string protocol,
        string metricsPath,
        string tracesPath,
        params string[] endpoints
    )
    {
        await using var collector = await LoopbackServer.StartAsync(
            RecordAsync,
            protocol == "" ? HttpProtocols.Http2 : HttpProtocols.Http1
        );
        var variables = endpoints
            .Select(endpoint => endpoint.Split('='))
            .ToDictionary(parts => parts[0], parts => collector.Origin + parts[1]);
        variables["OTEL_EXPORTER_OTLP_PROTOCOL"] = protocol;
        variables["OTEL_METRIC_EXPORT_INTERVAL"] = variables["OTEL_BSP_SCHEDULE_DELAY"] = "200";
        variables["OTEL_DOTNET_EXPERIMENTAL_ASPNETCORE_DISABLE_URL_QUERY_REDACTION"] = "true";
        await using var host = await HostProcess.StartAsync(new HostProcessOptions { Variables = variables });

        await host.Http.GetStringAsync("/api/topics/room/count?access_token=a-secret-token");

        await ReceivedAsync(tracesPath, "GET /api/topics/{topic}/count");
        await ReceivedAsync(tracesPath, "http.route");
        await ReceivedAsync(metricsPath, "presence.nodes");
        Assert.DoesNotContain(_requests, request =>
            request.UserAgent == "" || request.Body.Contains("a-secret-token", StringComparison.Ordinal)
        );
    }

    private Task ReceivedAsync(string path, string text) =>
        Expect.UntilAsync(
            () => _requests.Any(request => request.Path == path && request.Body.Contains(text, StringComparison.Ordinal)),
            $"'{text}' at {path}",
            () => string.Join(", ", _requests.Select(request => request.Path).Distinct())
        );

    // Strings appear verbatim in Protobuf, so the body needs no decoding.
    private async Task RecordAsync(HttpContext context)
    {
        using var body = new StreamReader(context.Request.Body, Encoding.Latin1);
        _requests.Enqueue((context.Request.Path, $"{context.Request.Headers.UserAgent}", await body.ReadToEndAsync()));
    }
}
