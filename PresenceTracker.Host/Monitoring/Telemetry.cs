using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Host.Monitoring;

/// <summary>Exports metrics to Prometheus, and metrics and traces to an OpenTelemetry collector.</summary>
/// <remarks>
/// The exporter library ignores the specification's per-signal variables unless it also exports logs, so they are resolved here.
/// </remarks>
/// <param name="collector">The value of <c>--otlp-endpoint</c>, which overrides the endpoint variables.</param>
internal sealed class Telemetry(IConfiguration configuration, Uri? collector)
{
    public const string UrlFormat = "a URL such as http://127.0.0.1:4317";

    private const string Prefix = "OTEL_EXPORTER_OTLP_";
    private const string Metrics = "METRICS";
    private const string Traces = "TRACES";

    private readonly HashSet<(string Name, string Expected)> _ignored = [];

    /// <summary>The invalid variables that <see cref="AddTo"/> found. The specification asks for a warning instead of a failure.</summary>
    public IReadOnlyCollection<(string Name, string Expected)> IgnoredVariables => _ignored;

    /// <param name="pathBase">The value of <c>--path-base</c>.</param>
    public void AddTo(IServiceCollection services, PathString pathBase)
    {
        var (metricsExporter, tracesExporter) = (ExporterOf(Metrics), ExporterOf(Traces));
        if (metricsExporter is not null || tracesExporter is not null)
            LogExportFailures(services);
        var telemetry = services.AddOpenTelemetry().ConfigureResource(NameService);
        services.AddSingleton(MetricView.Default);
        services.ConfigureOpenTelemetryMeterProvider((built, metrics) => metrics.AddView(built.GetRequiredService<MetricView>().Configure));
        telemetry.WithMetrics(metrics =>
        {
            metrics.AddMeter(
                "PresenceTracker",
                "Microsoft.AspNetCore.Hosting",
                "Microsoft.AspNetCore.Server.Kestrel",
                "Microsoft.AspNetCore.MemoryPool",
                "System.Runtime"
            );
            metrics.AddPrometheusExporter();
            if (metricsExporter is not null)
                metrics.AddOtlpExporter(Metrics, metricsExporter);
        });

        // Tracing makes each call slower, so it is off without a collector.
        if (tracesExporter is null)
            return;

        telemetry.WithTracing(traces =>
            traces
                .AddSource("PresenceTracker", "Microsoft.AspNetCore.SignalR.Server")
                .AddAspNetCoreInstrumentation(requests =>
                {
                    requests.Filter = context => !IsProbeOrScrape(context.Request.Path, pathBase);

                    // Browsers send their token in the query, and an environment variable can turn off the library's redaction.
                    requests.EnrichWithHttpRequest = (span, _) => span.SetTag("url.query", null);
                })
                .AddOtlpExporter(Traces, tracesExporter)
        );
    }

    // A span begins before routing, so the path can still include the path base.
    private static bool IsProbeOrScrape(PathString path, PathString pathBase)
    {
        var route = path.StartsWithSegments(pathBase, out var rest) ? rest : path;
        return route.StartsWithSegments("/health") || route.StartsWithSegments("/metrics");
    }

    // The environment comes last, so that OTEL_SERVICE_NAME overrides the default.
    private static void NameService(ResourceBuilder resource) =>
        resource
            .Clear()
            .AddService(HostProgram.Name, serviceVersion: HostProgram.Version)
            .AddTelemetrySdk()
            .AddEnvironmentVariableDetector();

    private static Uri WithSignalPath(Uri collector, string signal)
    {
        // Vendors often document the URL of one signal instead of the base URL.
        var segments = collector.AbsolutePath.TrimEnd('/').Split('/');
        var basePath = string.Join('/', segments is [.. var start, "v1", "traces" or "metrics"] ? start : segments);
        return new UriBuilder(collector) { Path = $"{basePath}/v1/{signal.ToLowerInvariant()}" }.Uri;
    }

    private void LogExportFailures(IServiceCollection services)
    {
        // The last word of each header's value, as in "Authorization=Bearer%20TOKEN". Hiding a short word would garble the message.
        string[] secrets =
        [
            .. from variable in (string[])[$"{Prefix}HEADERS", $"{Prefix}{Metrics}_HEADERS", $"{Prefix}{Traces}_HEADERS"]
            from header in Uri.UnescapeDataString(Text(variable) ?? "").Split(',', StringSplitOptions.TrimEntries)
            let secret = header.Split('=', 2)[^1].Split(' ')[^1]
            where secret.Length >= 8
            select secret,
        ];
        services.AddSingleton(provider => new ExportFailureLog(
            secrets,
            HostProgram.Clock,
            provider.GetRequiredService<ILogger<ExportFailureLog>>()
        ));

        // Created before the exporters, so that it is disposed after their last export.
        services.ConfigureOpenTelemetryMeterProvider((provider, _) => provider.GetRequiredService<ExportFailureLog>());
    }

    /// <returns>Null if the signal is not exported.</returns>
    private Action<OtlpExporterOptions>? ExporterOf(string signal)
    {
        var signalUrl = collector is null ? ReadUrl($"{Prefix}{signal}_ENDPOINT") : null;
        var url = collector ?? signalUrl ?? ReadUrl($"{Prefix}ENDPOINT");
        if (url is null || string.Equals(Text($"OTEL_{signal}_EXPORTER"), "none", StringComparison.OrdinalIgnoreCase))
            return null;

        var protocol = ReadProtocol($"{Prefix}{signal}_PROTOCOL") ?? ReadProtocol($"{Prefix}PROTOCOL") ?? OtlpExportProtocol.Grpc;
        var headers = Text($"{Prefix}{signal}_HEADERS");
        return exporter =>
        {
            ExportFailureLog.NameNextExporter(signal.ToLowerInvariant());
            exporter.Protocol = protocol;
            exporter.Endpoint = protocol == OtlpExportProtocol.HttpProtobuf && signalUrl is null ? WithSignalPath(url, signal) : url;
            exporter.Headers = headers ?? exporter.Headers;
        };
    }

    private Uri? ReadUrl(string variable) => Read(variable, UrlFormat, HostSettings.HttpUrlOf);

    private OtlpExportProtocol? ReadProtocol(string variable) =>
        Read<OtlpExportProtocol?>(variable, "grpc or http/protobuf", text => text.ToLowerInvariant() switch
            {
                "grpc" => OtlpExportProtocol.Grpc,
                "http/protobuf" => OtlpExportProtocol.HttpProtobuf,
                _ => null,
            });

    private T? Read<T>(string variable, string expected, Func<string, T?> parse)
    {
        if (Text(variable) is not { } text)
            return default;

        var value = parse(text);
        if (value is null)
            _ignored.Add((variable, expected));
        return value;
    }

    private string? Text(string variable) => configuration[variable]?.Trim() is { Length: > 0 } text ? text : null;
}
