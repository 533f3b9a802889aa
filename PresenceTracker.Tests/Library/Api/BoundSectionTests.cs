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

    [Fact]
    public void A_list_that_the_binder_skips_in_another_section_is_logged()
    {
        using var host = BuildHost(""" "Seeds": "a:1,b:2" """, services => services.AddPresenceTracker(), section: "Node");

        _ = host.Services.GetRequiredService<IOptions<PresenceTrackerOptions>>().Value;

        Assert.Contains("Node:Seeds = (hidden): expected a list", Assert.Single(Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_misspelled_key_in_the_bound_Presence_section_stops_the_node()
    {
        using var host = BuildHost(""" "InMemory": true, "Seed": ["127.0.0.1:1"] """, services => services.AddPresenceTracker());

        var rejected = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Contains("did you mean Presence:Seeds?", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_duration_without_a_unit_stops_the_node()
    {
        using var host = BuildHost(""" "LeaveGrace": "1" """, services => services.AddPresenceTracker());

        var rejected = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Contains("Presence:LeaveGrace = (hidden): expected a duration such as 00:00:30", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_duration_without_a_unit_stops_the_hub()
    {
        using var host = BuildHost(""" "EnricherCacheTime": 30 """, services => services.AddSignalR().AddPresence(), section: "Hub");

        var rejected = Assert.Throws<OptionsValidationException>(() =>
            host.Services.GetRequiredService<IOptions<PresenceHubOptions>>().Value
        );

        Assert.Contains(
            "Hub:EnricherCacheTime = (hidden): expected a duration such as 00:00:30, because .NET reads a plain number as days",
            rejected.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task What_the_binder_skips_in_the_Presence_section_still_applies()
    {
        using var host = BuildHost(
            """ "ClusterName": "blue", "node-port": 0, "Seeds": "127.0.0.1:1", "leave-grace": "10 s", "Shards": 4, "//": "a comment" """,
            services => services.AddSignalR().AddPresence()
        );

        await host.StartAsync().InTime();

        var settings = host.Services.GetRequiredService<Tracker>().Settings;
        Assert.Equal(
            ("blue", 4, "127.0.0.1:1", TimeSpan.FromSeconds(10)),
            (settings.ClusterName, settings.ShardCount, Assert.Single(settings.Seeds), settings.LeaveGrace)
        );
        Assert.Empty(Warnings);
        await host.StopAsync().InTime();
    }

    private Microsoft.Extensions.Hosting.IHost BuildHost(string members, Action<IServiceCollection> add, string section = "Presence")
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_log);
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "{{section}}": { {{members}} } }""")));
        add(builder.Services);
        builder.Services.Configure<PresenceTrackerOptions>(builder.Configuration.GetSection(section));
        builder.Services.Configure<PresenceHubOptions>(builder.Configuration.GetSection(section));
        return builder.Build();
    }
}
