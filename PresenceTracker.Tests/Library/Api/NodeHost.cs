using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>A host with a node and nothing else, unless a test adds it.</summary>
internal static class NodeHost
{
    public static IHost Build(Action<PresenceTrackerOptions> configure, Action<IServiceCollection>? add = null)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.ClearProviders();
        builder.Services.AddPresenceTracker(options =>
        {
            options.NodePort = 0;
            configure(options);
        });
        add?.Invoke(builder.Services);
        return builder.Build();
    }

    /// <summary>Starts a host, and waits until its node is ready.</summary>
    /// <param name="seed">Null for the first node of a cluster.</param>
    public static async Task<IHost> StartAsync(string hocon, string? seed, Action<IServiceCollection> add)
    {
        var host = Build(
            options =>
            {
                options.Hocon = hocon;
                if (seed is not null)
                    options.Seeds.Add(seed);
            },
            add
        );
        await host.StartAsync().InTime();
        await host.Services.GetRequiredService<Tracker>().Ready.InTime();
        return host;
    }
}
