using System.Net.Sockets;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Akka.Event;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace PresenceTracker.Hosting;

/// <summary>
/// Starts a lone node on a free port if the default one is unavailable, as it is while IIS or App Service overlaps two processes. Outside
/// Development, the node joins the process that holds the port if that is the same application.
/// </summary>
internal static partial class FreePortFallback
{
    private static readonly string ProcessKey = RandomNumberGenerator.GetHexString(16);

    /// <param name="loggers">Where the node logs to; null for the console.</param>
    /// <param name="environment">Null without a host. In Development, a node that other machines can reach may change its port too.</param>
    /// <exception cref="NodeStartException">The node cannot listen, and other nodes may depend on its address.</exception>
    public static PresenceNode Start(
        PresenceTrackerOptions options,
        NodeConfiguration configuration,
        ILoggerFactory? loggers,
        IHostEnvironment? environment
    )
    {
        var isDevelopment = environment?.IsDevelopment() == true;
        var identity = Identify(options, configuration.Settings, environment);
        configuration = configuration with { DefaultPort = identity };
        try
        {
            return PresenceNode.Start(options, configuration, loggers);
        }
        catch (NodeStartException failure)
            when (IsPortUnavailable(failure) && IsUnconfigured(configuration) && (isDevelopment || IsOnLoopback(configuration)))
        {
            var held = isDevelopment ? null : DefaultAddressOf(configuration);
            configuration = configuration.OnFreePort() with { DefaultPort = identity with { HeldAddress = held } };
            var node = PresenceNode.Start(options, configuration, loggers);
            var logger = loggers?.CreateLogger<ApplicationNode>() ?? Logging.GetLogger(node.System, typeof(FreePortFallback)).AsLogger();
            var level = isDevelopment ? LogLevel.Information : LogLevel.Warning;
            UsesFreePort(logger, level, failure.Value, failure.Fault, node.Tracker.Self.Address);
            return node;
        }
    }

    /// <summary>Windows denies access to a port that is bound exclusively, or that Hyper-V or WSL has reserved.</summary>
    public static bool IsPortUnavailable(NodeStartException failure) =>
        failure.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse or SocketError.AccessDenied };

    // Like ASP.NET Core Data Protection, this tells the copies of one application apart by their content root.
    private static DefaultPortOptions Identify(PresenceTrackerOptions options, PresenceSettings settings, IHostEnvironment? environment)
    {
        var name = environment?.ApplicationName ?? Assembly.GetEntryAssembly()?.GetName().Name;
        var folder = Path.TrimEndingDirectorySeparator(environment?.ContentRootPath ?? AppContext.BaseDirectory);
        return new(Hash(name, environment?.EnvironmentName, settings.ClusterName, options.ApplicationKey), Hash(folder), ProcessKey);

        static string Hash(params string?[] parts) =>
            Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', parts))), 0, 8);
    }

    private static string DefaultAddressOf(NodeConfiguration configuration)
    {
        var host = configuration.Config.GetString(PresenceConfig.PublicHost);
        var bracketed = host.Contains(':', StringComparison.Ordinal) && !host.StartsWith('[') ? $"[{host}]" : host.ToLowerInvariant();
        return $"{bracketed}:{configuration.Config.GetInt(PresenceConfig.BindPort)}";
    }

    private static bool IsUnconfigured(NodeConfiguration configuration) =>
        configuration is { HasConfiguredPort: false, Settings.IsInAkkaCluster: false }
        && configuration.Settings.DiscoverySettings().IsEmpty;

    private static bool IsOnLoopback(NodeConfiguration configuration) =>
        Contradictions.IsLoopback(configuration.Config.GetString(PresenceConfig.BindHost))
        && Contradictions.IsLoopback(configuration.Config.GetString(PresenceConfig.PublicHost));

    [LoggerMessage(
        EventId = 1007,
        Message = "Failed to listen on {DefaultAddress} ({Cause}), so the presence tracker listens on {Address}. "
            + "It joins the process on the default port only outside Development, and only if that is the same application."
    )]
    private static partial void UsesFreePort(ILogger logger, LogLevel level, string defaultAddress, string cause, string address);
}
