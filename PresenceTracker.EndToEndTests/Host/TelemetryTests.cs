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

    [Theory]
    [InlineData("http/protobuf", "401")]
    [InlineData("grpc", "Unauthenticated.*of ann@project.example")]
    public async Task A_rejected_export_is_logged_once_and_without_secrets(string protocol, string cause)
    {
        await using var collector = await LoopbackServer.StartAsync(
            RejectAsync,
            protocol == "grpc" ? HttpProtocols.Http2 : HttpProtocols.Http1
        );
        Dictionary<string, string> variables = new()
        {
            ["PRESENCE_OTLP_ENDPOINT"] = $"{collector.Origin}/hunter-path?key=hunter-query",
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = protocol,
            ["OTEL_EXPORTER_OTLP_HEADERS"] = "Authorization=Bearer%20hunter-token",
            ["OTEL_METRIC_EXPORT_INTERVAL"] = "200",
        };
        await using var host = await HostProcess.StartAsync(new HostProcessOptions { Variables = variables });

        await Expect.UntilAsync(() => _requests.Count > 3, "several exports");
        host.Terminate();
        await host.AssertCleanExitAsync();

        // The shutdown also exports the spans of the startup, which get a warning of their own.
        var lines = host.Log.Split('\n').Where(line => !line.Contains("export telemetry (traces", StringComparison.Ordinal));
        var warning = Assert.Single(lines, line => line.Contains("export telemetry", StringComparison.Ordinal));
        Assert.Matches($@"warn: .*\(metrics\b.*{collector.Origin}.*{cause}", warning);
        Assert.DoesNotContain("hunter", host.Log, StringComparison.Ordinal);

        async Task RejectAsync(HttpContext context)
        {
            await RecordAsync(context);
            if (protocol == "grpc")
            {
                context.Response.ContentType = "application/grpc";
                context.Response.Headers["grpc-status"] = "16";
                context.Response.Headers["grpc-message"] = "Unknown token hunter-token of ann@project.example";
            }
            else
            {
                context.Response.StatusCode = StatusCodes.Status401Unauthorized;
                await context.Response.WriteAsync($"Unknown token hunter-token for {context.Request.Path}");
            }
        }
    }

    [Theory]
    [InlineData("http/protobuf", "404", "401")]
    [InlineData("grpc", "Unimplemented", "Unauthenticated")]
    public async Task Each_rejected_signal_has_its_own_warning(string protocol, string metricsCause, string tracesCause)
    {
        await using var collector = await LoopbackServer.StartAsync(
            RejectAsync,
            protocol == "grpc" ? HttpProtocols.Http2 : HttpProtocols.Http1
        );
        Dictionary<string, string> variables = new()
        {
            ["PRESENCE_OTLP_ENDPOINT"] = $"{collector.Origin}/otlp",
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = protocol,
        };
        await using var host = await HostProcess.StartAsync(new HostProcessOptions { Variables = variables });

        // The shutdown exports both signals.
        await host.Http.GetStringAsync("/api/topics/room/count");
        host.Terminate();
        await host.AssertCleanExitAsync();

        Assert.Matches($@"export telemetry \(metrics\b.*{metricsCause}", host.Log);
        Assert.Matches($@"export telemetry \(traces\b.*{tracesCause}", host.Log);

        async Task RejectAsync(HttpContext context)
        {
            await RecordAsync(context);
            var isMetrics = context.Request.Path.Value!.Contains("metrics", StringComparison.Ordinal);
            if (protocol == "grpc")
                (context.Response.ContentType, context.Response.Headers["grpc-status"]) = ("application/grpc", isMetrics ? "12" : "16");
            else
                context.Response.StatusCode = isMetrics ? StatusCodes.Status404NotFound : StatusCodes.Status401Unauthorized;
        }
    }

    [Fact]
    public async Task Probes_and_scrapes_are_not_traced()
    {
        await using var collector = await LoopbackServer.StartAsync(RecordAsync);
        Dictionary<string, string> variables = new()
        {
            ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = $"{collector.Origin}/spans",
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
        };
        await using var host = await HostProcess.StartAsync(new HostProcessOptions("--path-base", "/chat") { Variables = variables });

        foreach (var path in (string[])["health/live", "health/ready", "metrics", "chat/health/live", "chat/metrics", "api/topics/t/count"])
            await host.Http.GetStringAsync(path);
        host.Terminate();
        await host.AssertCleanExitAsync();

        var spans = string.Concat(_requests.Select(request => request.Body));
        Assert.Contains("GET /api/topics/{topic}/count", spans, StringComparison.Ordinal);
        Assert.DoesNotMatch("/health|/metrics", spans);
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
