using System.Diagnostics.Tracing;
using System.Globalization;
using System.Text.RegularExpressions;
using PresenceTracker.Diagnostics;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Host.Monitoring;

/// <summary>Logs failed OTLP exports, which the exporter reports only to its event source. Thread-safe.</summary>
/// <param name="secrets">The credentials that the collector receives, and might repeat in an error.</param>
internal sealed partial class ExportFailureLog(IReadOnlyList<string> secrets, TimeProvider clock, ILogger<ExportFailureLog> logger)
    : EventListener
{
    private static readonly AsyncLocal<string?> Signal = new();

    private readonly LogThrottle _throttle = new(clock);

    /// <summary>Call it while an exporter is configured. Its thread starts next, and inherits the execution context.</summary>
    /// <remarks>An event names no signal, and the library hides any path in it that is not the default one.</remarks>
    public static void NameNextExporter(string signal) => Signal.Value = signal;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "OpenTelemetry-Exporter-OpenTelemetryProtocol")
            EnableEvents(eventSource, EventLevel.Warning);
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (eventData is not { Message: { } template, PayloadNames: { } names, Payload: { } values })
            return;

        // Timeouts and network errors are warnings that name the collector. Other warnings are about single attributes.
        var collector = values.Select(OriginOf).FirstOrDefault();
        if ((collector is null && eventData.Level == EventLevel.Warning) || !_throttle.ShouldLog($"{eventData.EventId} {Signal.Value}"))
            return;

        object[] arguments = [.. names.Zip(values, Describe)];
        LogExportFailed(Signal.Value, string.Format(CultureInfo.InvariantCulture, template, arguments));
    }

    // The body of a response can be a whole page, and can repeat the request.
    // Each value is redacted alone, so that what looks like a password in one cannot hide the others.
    private string Describe(string name, object? value) =>
        name == "response" ? "(not logged)" : OriginOf(value) ?? FailureText.Of(StackFrame().Replace($"{value}", ""), secrets);

    // Some vendors put the credential into the path.
    private static string? OriginOf(object? value) =>
        HostSettings.HttpUrlOf($"{value}") is { } url ? $"{url.Scheme}://{url.Authority}" : null;

    [GeneratedRegex(@"\r?\n *(at |--- ).*")]
    private static partial Regex StackFrame();

    [LoggerMessage(4321, LogLevel.Warning, "Failed to export telemetry ({Signal}, logged at most once in ten minutes): {Error}")]
    private partial void LogExportFailed(string? signal, string error);
}
