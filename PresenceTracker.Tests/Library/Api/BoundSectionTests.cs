using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Sections that an application binds with <c>services.Configure</c>, whose binder skips or misreads some values.</summary>
public sealed class BoundSectionTests
{
    private readonly RecordingLoggerProvider _log = new("PresenceTracker");

    private IEnumerable<string> Warnings =>
        from entry in _log.Entries
        where entry.Level == LogLevel.Warning && entry.Text.Contains("does not bind", StringComparison.Ordinal)
        select entry.Text;

    [Theory]
    [InlineData(""" "Seeds": "a:1,b:2" """, "Presence:Seeds = (hidden): expected a list, with its first element at Seeds:0")]
    [InlineData(""" "Node": { "Seeds": "a:1,b:2" } """, "Presence:Node:Seeds = (hidden): expected a list")]
    [InlineData(""" "leave-grace": "30 s" """, "did you mean LeaveGrace?")]
    [InlineData(""" "Shards": 16 """, "did you mean shards? (AddPresenceTracker(section) accepts every format)")]
    [InlineData(""" "ClusterNam": "blue" """, "did you mean ClusterName?")]
    [InlineData(""" "update-interval": "00:00:01" """, "did you mean UpdateInterval?")]
    public void A_key_that_the_binder_skips_is_logged_with_the_cause(string members, string cause)
    {
        using var host = BuildHost(members, services => services.AddSignalR().AddPresence());

        _ = host.Services.GetRequiredService<IOptions<PresenceTrackerOptions>>().Value;
        _ = host.Services.GetRequiredService<IOptions<PresenceHubOptions>>().Value;
        _ = host.Services.GetRequiredService<IOptionsMonitor<PresenceHubOptions>>().CurrentValue;

        Assert.Contains(cause, Assert.Single(Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_duration_without_a_unit_stops_the_node()
    {
        using var host = BuildHost(""" "LeaveGrace": "1" """, services => services.AddPresenceTracker());

        var rejected = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Contains("Presence:LeaveGrace = (hidden): expected a duration such as 00:00:30", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_duration_without_a_unit_stops_the_hub()
    {
        using var host = BuildHost(""" "InMemory": true, "EnricherCacheTime": 30 """, services => services.AddSignalR().AddPresence());

        var rejected = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());

        Assert.Contains(
            "Presence:EnricherCacheTime = (hidden): expected a duration such as 00:00:30, because .NET reads a plain number as days",
            rejected.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Node_hub_and_application_options_can_share_one_section()
    {
        using var host = BuildHost(
            """
            "ClusterName": "blue", "NodePort": 0, "NodeHost": "127.0.0.1", "Seeds": ["127.0.0.1:1"], "LeaveGrace": "00:00:10", "DiscoveryMulticast": false, "DiscoveryDns": [],
            "Hocon": "presence.shards = 4", "Enabled": true, "Rooms": { "Max": 5, "Colours": "red,blue" }, "Timeout": 5, "//": "ours",
            "TopicsMax": 7, "KeysMax": 8, "DiffWindowPerConnection": "00:00:00.001", "DiffWindowMax": "00:00:01", "CountInterval": "00:00:02", "UpdateInterval": "00:00:00.5",
            "CallsBurst": 9, "CallsPerSecond": 1.5, "EnricherTimeout": "00:00:01", "EnricherCacheTime": "2.00:00:00"
            """,
            services => services.AddSignalR().AddPresence()
        );

        await host.StartAsync().InTime();

        var settings = host.Services.GetRequiredService<Tracker>().Settings;
        Assert.Equal(
            ("blue", 4, "127.0.0.1:1", TimeSpan.FromSeconds(10)),
            (settings.ClusterName, settings.ShardCount, Assert.Single(settings.Seeds), settings.LeaveGrace)
        );
        var hub = host.Services.GetRequiredService<IOptions<PresenceHubOptions>>().Value;
        Assert.Equal((7, TimeSpan.FromSeconds(0.5), TimeSpan.FromDays(2)), (hub.TopicsMax, hub.UpdateInterval, hub.EnricherCacheTime));
        Assert.Empty(Warnings);
        await host.StopAsync().InTime();
    }

    private Microsoft.Extensions.Hosting.IHost BuildHost(string members, Action<IServiceCollection> add)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_log);
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Presence": { {{members}} } }""")));
        add(builder.Services);
        builder.Services.Configure<PresenceTrackerOptions>(builder.Configuration.GetSection("Presence"));
        builder.Services.Configure<PresenceHubOptions>(builder.Configuration.GetSection("Presence"));
        return builder.Build();
    }
}
