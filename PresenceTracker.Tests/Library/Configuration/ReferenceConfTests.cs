using System.Text.RegularExpressions;
using Akka.Configuration.Hocon;
using PresenceTracker.Actors;

namespace PresenceTracker.Tests.Library.Configuration;

public sealed partial class ReferenceConfTests
{
    private static readonly string[] Keys = [.. KeysOf(PresenceConfig.Reference.GetConfig("presence").Root, "presence")];

    [Fact]
    public void Every_key_is_read_and_checked() => Assert.All(Keys, key =>
        {
            var nonsense = ConfigurationFactory.ParseString($"{key} = nonsense");
            if (key is "presence.cluster-name" or "presence.discovery.akka.service-name")
            {
                var settings = PresenceSettings.From(nonsense);
                Assert.Equal("nonsense", key == "presence.cluster-name" ? settings.ClusterName : settings.DiscoveryServiceName);
            }
            else
            {
                Assert.Equal(key, Assert.Throws<PresenceConfigurationException>(() => PresenceSettings.From(nonsense)).Faults[0].Key);
            }
        });

    // Akka.NET would hide all settings of the section, so a node with "presence.tls = on" would run without TLS.
    [Theory]
    [InlineData("presence = on", "presence.cluster-name")]
    [InlineData("presence.tls = on", "presence.tls.certificate")]
    [InlineData("presence.discovery = multicast", "presence.discovery.dns")]
    [InlineData("presence.discovery.akka = kubernetes", "presence.discovery.akka.service-name")]
    [InlineData("presence.membership = akka-cluster", "presence.membership.kind")]
    [InlineData("presence.cluster = chat", "presence.cluster.role")]
    [InlineData("presence.gossip = null", "presence.gossip.interval")]
    [InlineData("presence.overlay = 8", "presence.overlay.full-mesh-limit")]
    [InlineData("presence.limits = 5", "presence.limits.topic")]
    public void A_value_instead_of_a_section_is_reported_with_an_example_key(string line, string key) =>
        Assert.Equal([$"{line}: expected a section, with keys such as {key}"], FaultsOf(line));

    [Fact]
    public void A_section_or_list_instead_of_a_value_is_reported() => Assert.All(Keys, key =>
        {
            Assert.StartsWith($"{key} = (", FaultsOf($"{key} {{ a = 1 }}")[0], StringComparison.Ordinal);
            Assert.StartsWith($"{key} = ", FaultsOf($"{key} = [{{ a = 1 }}]")[0], StringComparison.Ordinal);
        });

    [Theory]
    [InlineData("presence.discovery.akka.port-name = remoting")]
    [InlineData("presence.discovery.akka.port = 4053")]
    public void A_setting_without_its_prerequisite_is_reported(string line) =>
        Assert.Equal([$"{line}: expected no value, unless presence.discovery.akka.service-name is set"], FaultsOf(line));

    // The value may be a secret under a misspelled key.
    [Theory]
    [InlineData("presence.tokn = \"a secret, sixteen bytes and more\"", "presence.tokn", "; did you mean presence.token?")]
    [InlineData("presence.full-mesh-limit = 8", "presence.full-mesh-limit", "; did you mean presence.overlay.full-mesh-limit?")]
    [InlineData("presence.limits.keys = 8 b", "presence.limits.keys", "; did you mean presence.limits.key?")]
    [InlineData("presence.tsl { certificate = /c }", "presence.tsl", "; did you mean presence.tls?")]
    [InlineData("presence.colour = blue", "presence.colour", "")]
    public void An_unknown_key_is_reported_without_its_value(string line, string key, string hint) =>
        Assert.Equal([$"{key} = (hidden): expected a known key{hint}"], FaultsOf(line));

    [Theory]
    [InlineData("presence.dispatcher { executor = thread-pool-executor, thread-pool-executor.max-pool-size = 4 }")]
    [InlineData("presence.dispatcher = akka.actor.internal-dispatcher")]
    public void The_dispatcher_accepts_any_Akka_dispatcher_configuration(string line) =>
        PresenceSettings.From(ConfigurationFactory.ParseString(line));

    [Fact]
    public void Every_example_configuration_file_is_valid() =>
        Assert.All(Directory.GetFiles(Path.Combine(Repository.Root, "config"), "*.conf"), file =>
            PresenceSettings.From(ConfigurationFactory.ParseString(File.ReadAllText(file)))
        );

    /// <summary>The property <see cref="PresenceSettings.Token"/> holds both <c>token</c> and <c>previous-token</c>.</summary>
    [Fact]
    public void Every_setting_has_a_key() => Assert.Equal(typeof(PresenceSettings).GetProperties().Length + 1, Keys.Length);

    [Fact]
    public void Every_key_is_explained_right_above_it()
    {
        var lines = Text().Split('\n');
        for (var i = 0; i < lines.Length; i++)
        {
            if (Setting().IsMatch(lines[i]) && !lines[i].Contains("presence {", StringComparison.Ordinal))
            {
                Assert.True(lines[i - 1].TrimStart().StartsWith('#') || Setting().IsMatch(lines[i - 1]), $"line {i + 1}: {lines[i]}");
            }
        }
    }

    [Fact]
    public void The_defaults_match_those_of_the_protocol_options()
    {
        var settings = PresenceSettings.From(ConfigurationFactory.Empty);
        var membership = new MembershipOptions { ClusterName = settings.ClusterName, ShardCount = settings.ShardCount };
        Assert.Equal(membership.Swim, ReplicaMonitorActor.OptionsOf(settings).Swim);
        Assert.Equal(membership.RemovedAfter, settings.RemovedAfter);
        var gossip = new GossipOptions();
        Assert.Equal(gossip.ShardCount, settings.ShardCount);
        Assert.Equal(gossip.RoundInterval, settings.GossipInterval);
        Assert.Equal(gossip.FanOut, settings.GossipFanOut);
        Assert.Equal(gossip.PushEnabled, settings.PushEnabled);
        Assert.Equal(new TopologyOptions().FullMeshLimit, settings.FullMeshLimit);
        Assert.Equal(new PresenceSetOptions().OperationLogBytesMax, settings.OperationLogBytesMax);
    }

    [Fact]
    public void The_membership_presets_match_their_documented_table()
    {
        var rows = Text()
            .Split('\n')
            .Select(line => line.Trim(' ', '#', '\r'))
            .SkipWhile(line => !line.StartsWith("lan ", StringComparison.Ordinal))
            .TakeWhile(line => line.Length > 0)
            .Select(line => line.Split("  ", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            .ToList();
        foreach (var (column, name) in rows[0].Index())
        {
            var written = string.Concat(rows[1..].Select(row => $"presence.membership.{row[0]} = {row[column + 1]}\n"));
            var byName = PresenceSettings.From(ConfigurationFactory.ParseString($"presence.membership.preset = {name}"));
            var byValue = PresenceSettings.From(ConfigurationFactory.ParseString(written));
            Assert.Equal(7, rows.Count - 1);
            Assert.Equal(ReplicaMonitorActor.OptionsOf(byValue).Swim, ReplicaMonitorActor.OptionsOf(byName).Swim);
        }
    }

    private static string[] FaultsOf(string hocon) =>
        [
            .. Assert
                .Throws<PresenceConfigurationException>(() => PresenceSettings.From(ConfigurationFactory.ParseString(hocon)))
                .Faults.Select(fault => $"{fault}"),
        ];

    private static IEnumerable<string> KeysOf(HoconValue value, string path) =>
        (value.IsObject(), path) switch
        {
            (_, PresenceConfig.Dispatcher) => [],
            (true, _) => value.GetObject().Items.SelectMany(item => KeysOf(item.Value, $"{path}.{item.Key}")),
            _ => [path],
        };

    private static string Text()
    {
        using var stream = typeof(PresenceConfig).Assembly.GetManifestResourceStream("PresenceTracker.reference.conf")!;
        return new StreamReader(stream).ReadToEnd();
    }

    [GeneratedRegex(@"^\s*[a-z-]+ (=|\{)")]
    private static partial Regex Setting();
}
