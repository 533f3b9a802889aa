using Microsoft.AspNetCore.Builder;
using OpenTelemetry.Metrics;
using PresenceTracker.Host;
using PresenceTracker.Host.Monitoring;

namespace PresenceTracker.Tests.Support;

/// <summary>A complete Host that runs in the test process.</summary>
internal sealed class HostNode : WebServer
{
    private HostNode(WebApplication app)
        : base(app) { }

    public static Task<HostNode> StartAsync(params string[] arguments) => StartAsync(replaceServices: null, arguments);

    public static async Task<HostNode> StartAsync(Action<IServiceCollection>? replaceServices, string[] arguments)
    {
        var node = await LaunchAsync(replaceServices, arguments);
        await node.Tracker.Ready.InTime();
        return node;
    }

    /// <summary>Starts a Host without waiting for it to synchronize with its seeds.</summary>
    public static Task<HostNode> StartUnreadyAsync(params string[] arguments) => LaunchAsync(replaceServices: null, arguments);

    public static async Task<HostNode> LaunchAsync(Action<IServiceCollection>? replaceServices, string[] arguments)
    {
        var isStarting = new AsyncLocal<bool>();
        string[] store = arguments.Any(argument => argument.Split('=')[0] == "--store") ? [] : ["--store", "none"];
        var app = HostApplication.Build(["--urls", "http://127.0.0.1:0", "--node-port", "0", .. store, .. arguments], services =>
        {
            IgnoreOtherNodes(services, isStarting);
            ReflectedHubCalls.AddTo(services);
            services.Configure<PresenceTrackerOptions>(options => options.ForwardingTimeout = Expect.WaitTimeout);
            replaceServices?.Invoke(services);
        });
        isStarting.Value = true;
        await HostApplication.StartAsync(app);
        return new HostNode(app);
    }

    /// <summary>
    /// A Host exports the meters of every node in its process, and OpenTelemetry drops all instruments after the first 1,000. So the nodes
    /// of other tests would crowd out this Host's own node: the first one to create a meter while <paramref name="isStarting"/> is set.
    /// </summary>
    private static void IgnoreOtherNodes(IServiceCollection services, AsyncLocal<bool> isStarting)
    {
        object? ownNode = null;
        services.AddSingleton(
            new MetricView(instrument =>
            {
                var node = instrument.Meter.Tags?.FirstOrDefault(tag => tag.Key == "node").Value;
                if (isStarting.Value)
                    ownNode ??= node;
                return node is null || node.Equals(ownNode) ? MetricView.Default.Configure(instrument) : MetricStreamConfiguration.Drop;
            })
        );
    }
}
