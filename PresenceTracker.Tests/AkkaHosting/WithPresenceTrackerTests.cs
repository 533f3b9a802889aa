using Akka.Hosting;
using Akka.Remote;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.AkkaHosting;

namespace PresenceTracker.Tests.AkkaHosting;

public sealed class WithPresenceTrackerTests
{
    internal const string Quiet = "akka { loglevel = OFF, stdout-loglevel = OFF }";

    [Fact]
    public async Task Options_override_only_the_HOCON_settings_that_they_set()
    {
        using var host = BuildHost(akka =>
            akka.AddHocon("presence { cluster-name = grey, flush-window = 7 ms }", HoconAddMode.Prepend)
                .WithPresenceTracker(options =>
                {
                    options.ClusterName = "blue \"${x}\"";
                    options.Token = "sixteen bytes and more";
                    options.Shards = 3;
                    options.LeaveGrace = TimeSpan.FromSeconds(10);
                    options.Membership = PresenceMembership.Own;
                })
        );
        await host.StartAsync();

        var settings = host.Services.GetRequiredService<Tracker>().Settings;
        Assert.Equal(
            ("blue \"${x}\"", 3, TimeSpan.FromSeconds(10), "own"),
            (settings.ClusterName, settings.ShardCount, settings.LeaveGrace, settings.MembershipKind)
        );
        Assert.NotNull(settings.Token);
        Assert.Equal(TimeSpan.FromMilliseconds(7), settings.FlushWindow);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task The_tracker_is_in_the_actor_registry_regardless_of_call_order()
    {
        IActorRef? found = null;
        using var host = BuildHost(akka => akka.WithActors((_, registry) => found = registry.Get<Tracker>()).WithPresenceTracker());

        await host.StartAsync().InTime();

        Assert.Same(PresenceTrackerExtension.For(host.Services.GetRequiredService<ActorSystem>()).Gateway, found);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task Configuration_keys_are_accepted_in_any_spelling()
    {
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(
                new Dictionary<string, string?>
                {
                    ["Presence:ClusterName"] = "blue",
                    ["Presence:Seeds"] = "127.0.0.1:4053, ::1:4054",
                    ["Presence:leave-grace"] = "10 s",
                    ["Presence:Limits:Meta"] = "2 KiB",
                }
            )
            .Build();
        using var host = BuildHost(akka => akka.WithRemoting("127.0.0.1", 0).WithPresenceTracker(configuration.GetSection("Presence")));
        await host.StartAsync();

        var settings = host.Services.GetRequiredService<Tracker>().Settings;
        Assert.Equal(
            ("blue", "127.0.0.1:4053 [::1]:4054", TimeSpan.FromSeconds(10), 2048),
            (settings.ClusterName, string.Join(' ', settings.Seeds), settings.LeaveGrace, settings.MetaBytesMax)
        );
        await host.StopAsync().InTime();

        configuration["Presence:NodePort"] = "4055";
        var rejected = Assert.Throws<PresenceConfigurationException>(() =>
            PresenceConfig.FromSection(configuration.GetSection("Presence"))
        );
        Assert.Equal("Presence:NodePort", Assert.Single(rejected.Faults).Key);
    }

    /// <summary>Akka.Hosting converts <c>FlushWindow</c> to <c>flushwindow</c>.</summary>
    [Fact]
    public async Task Settings_are_read_from_configuration_passed_to_AddHocon()
    {
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(
                new Dictionary<string, string?>
                {
                    ["Presence:FlushWindow"] = "10 ms",
                    ["Presence:LeaveGrace"] = "10 s",
                    ["Presence:Gossip:FanOut"] = "3",
                }
            )
            .Build();
        using var host = BuildHost(akka =>
            akka.AddHocon(configuration, HoconAddMode.Prepend).WithPresenceTracker(options => options.LeaveGrace = TimeSpan.FromSeconds(5))
        );
        await host.StartAsync();

        var settings = host.Services.GetRequiredService<Tracker>().Settings;
        Assert.Equal(
            (TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(5), 3),
            (settings.FlushWindow, settings.LeaveGrace, settings.GossipFanOut)
        );
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task Startup_reports_every_invalid_option()
    {
        using var host = BuildHost(akka =>
            akka.WithPresenceTracker(options =>
            {
                options.Shards = 0;
                options.Role = "chat";
                options.Gateway = true;
                options.Seeds.Add("10.0.0.4");
                options.DiscoveryDns.Add("nodes.example");
                options.DiscoveryPort = 70_000;
            })
        );

        var rejected = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Empty(
            new[]
            {
                "presence.shards",
                "presence.cluster.role",
                "presence.cluster.gateway",
                "presence.seeds",
                "presence.discovery.dns",
                "presence.discovery.akka.port",
            }.Except(rejected.Faults.Select(fault => fault.Key))
        );
    }

    [Fact]
    public async Task The_health_check_is_healthy_when_ready_and_unhealthy_after_leaving()
    {
        using var host = BuildHost(akka => akka.WithPresenceTracker());
        await host.StartAsync();
        var tracker = host.Services.GetRequiredService<Tracker>();
        await tracker.Ready.InTime();
        Assert.Equal(HealthStatus.Healthy, (await CheckAsync(host)).Status);

        await tracker.LeaveAsync().InTime();

        var check = await CheckAsync(host);
        Assert.Equal((HealthStatus.Unhealthy, "The node has stopped: it was asked to."), (check.Status, check.Description));
        Assert.Equal(["akka", "presence", "ready"], check.Tags.Order(StringComparer.Ordinal));
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task Both_health_checks_name_a_node_that_Akka_has_quarantined()
    {
        using var host = BuildHost(akka => akka.WithRemoting("127.0.0.1", 0).WithPresenceTracker());
        await host.StartAsync();
        var tracker = host.Services.GetRequiredService<Tracker>();
        await tracker.Ready.InTime();
        using var other = BuildHost(akka =>
            akka.WithRemoting("127.0.0.1", 0).WithPresenceTracker(presence => presence.Seeds.Add(tracker.Self.Address))
        );
        await other.StartAsync();
        var quarantined = other.Services.GetRequiredService<Tracker>().Self.Address;
        await Expect.UntilAsync(() => tracker.Nodes.Count == 2, "two nodes to meet");

        var (system, remote) = (host.Services.GetRequiredService<ActorSystem>(), other.Services.GetRequiredService<ActorSystem>());
        ((IRemoteActorRefProvider)((ExtendedActorSystem)system).Provider).Quarantine(
            ((ExtendedActorSystem)remote).Provider.DefaultAddress,
            AddressUidExtension.Uid(remote)
        );
        await Expect.UntilAsync(() => tracker.Nodes.Any(node => node.IsQuarantined), "the quarantine to be reported");

        var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.All([report.Entries["presence"], report.Entries["akka.presence"]], check =>
            Assert.Equal(
                (HealthStatus.Degraded, $"Akka.Remote has quarantined {quarantined}. Restart this node or the quarantined node."),
                (check.Status, check.Description)
            )
        );
        await Task.WhenAll(host.StopAsync(), other.StopAsync()).InTime();
    }

    internal static IHost BuildHost(
        Action<AkkaConfigurationBuilder> configure,
        Action<IServiceCollection>? before = null,
        Action<IServiceCollection>? after = null
    )
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.ClearProviders();
        builder.Services.AddHealthChecks().AddPresenceTracker();
        before?.Invoke(builder.Services);
        builder.Services.AddAkka("mine", akka => configure(akka.AddHocon(Quiet, HoconAddMode.Prepend)));
        (after ?? (before is null ? services => services.AddPresenceTracker() : _ => { }))(builder.Services);
        return builder.Build();
    }

    private static async Task<HealthReportEntry> CheckAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["akka.presence"];
}
