using System.Globalization;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Options;
using PresenceTracker.Errors;
using PresenceTracker.Host.Settings;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Views.Search;

namespace PresenceTracker.Host.Monitoring;

/// <summary>Logs warnings about the configuration, and one summary line when the node has joined its cluster.</summary>
internal sealed partial class StartNotice(
    Tracker tracker,
    IServer server,
    IHostApplicationLifetime lifetime,
    HostSettings settings,
    IOptions<PresenceHubOptions> hub,
    ILogger<StartNotice> logger
) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var onStarted = lifetime.ApplicationStarted.Register(started.SetResult);
        await started.Task.WaitAsync(stoppingToken);
        if (settings is { Tokens: not null, ApiKey: null })
            LogNoApiKey();
        if (settings.Tokens is { AllowsHttp: true })
            LogHttpKeysAllowed();
        foreach (var ignored in settings.Telemetry.IgnoredVariables)
            LogIgnoredTelemetryVariable(ignored.Name, ignored.Expected);
        if (settings.DefaultStorePath is { } store)
            LogDefaultStore(store, HostOption.Store.Argument);
        if (hub.Value.SortBy is { } field)
            ReportSortOrder(field);

        try
        {
            await tracker.Ready.WaitAsync(stoppingToken);
            var urls = string.Join(", ", server.Features.GetRequiredFeature<IServerAddressesFeature>().Addresses);
            LogStarted(HostProgram.Name, HostProgram.Version, urls, tracker.Self.Address, tracker.Settings.ClusterName, DescribePeers());

            // A node with peers has received their bans.
            if (settings.OtherDefaultStores is [_, ..] others && tracker.Nodes.Count == 1)
                LogOtherStores(string.Join(", ", others), HostOption.Store.Argument);
        }
        catch (TrackerStoppedException)
        {
            // The tracker logs why it stopped.
        }
    }

    private void ReportSortOrder(string field)
    {
        if (Collation.UsesIcu)
            LogUnicodeOrder(field, hub.Value.SortCulture ?? "default", CultureInfo.InvariantCulture.CompareInfo.Version.FullVersion);
        else
            LogOrderWithoutIcu(field);
    }

    private string DescribePeers()
    {
        var others = tracker.Nodes.Where(node => !node.IsSelf).Select(node => node.Node.Address).ToList();
        return others.Count == 0 ? "alone" : "with " + string.Join(", ", others);
    }

    [LoggerMessage(4330, LogLevel.Information, "Bans and last-seen times are stored in {File} (option: {Option})")]
    private partial void LogDefaultStore(string file, string option);

    [LoggerMessage(
        4331,
        LogLevel.Warning,
        "This server has started with an empty store. If it ran on another port before, its bans and last-seen times are in {Files}. "
            + "To use them, pass that file with {Option}"
    )]
    private partial void LogOtherStores(string files, string option);

    [LoggerMessage(4309, LogLevel.Information, "{Program} {Version} serves {Urls}; it is node {Node} of cluster {Cluster}, {Peers}")]
    private partial void LogStarted(string program, string version, string urls, string node, string cluster, string peers);

    [LoggerMessage(4203, LogLevel.Warning, "No --api-key is set, so leases, moderation, the admin page and metrics cannot be used")]
    private partial void LogNoApiKey();

    [LoggerMessage(4205, LogLevel.Warning, "--jwt-allow-http is set. Anyone who can alter the traffic to the issuer can forge user tokens")]
    private partial void LogHttpKeysAllowed();

    [LoggerMessage(4390, LogLevel.Information, "Pages are sorted by {Field} with Unicode collation (culture {Culture}, version {Version})")]
    private partial void LogUnicodeOrder(string field, string culture, int version);

    [LoggerMessage(
        4391,
        LogLevel.Warning,
        "Pages are sorted by {Field} in code point order, ignoring case and accents, because ICU is missing or turned off. "
            + "Install ICU (libicu) on all nodes for Unicode collation"
    )]
    private partial void LogOrderWithoutIcu(string field);

    [LoggerMessage(4320, LogLevel.Warning, "Ignoring the environment variable {Variable}. Expected {Expected}")]
    private partial void LogIgnoredTelemetryVariable(string variable, string expected);
}
