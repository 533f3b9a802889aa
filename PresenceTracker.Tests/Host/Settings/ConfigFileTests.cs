using PresenceTracker.Host;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Tests.Host.Settings;

public sealed class ConfigFileTests : IDisposable
{
    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(
        """{ "Presence": { "ApiKey": "key", "NodePort": 4055, "Shards": 16 }, "Logging": { "LogLevel": { "Default": "Warning" } } }"""
    )]
    [InlineData("""{ "presence": { "api-key": "key", "node-port": 4055, "shards": 16 } }""")]
    public void A_JSON_file_sets_any_option_and_arguments_override_it(string json)
    {
        var settings = HostApplication.ReadSettings(["--config", _folder.Write("settings.json", json), "--node-port", "4056"]);

        Assert.Equal(("key", 4056, 16), (settings.ApiKey, settings.Node.NodePort, OptionsOf(settings).Read().Settings.ShardCount));
    }

    [Fact]
    public void A_JSON_file_with_Akka_settings_is_still_read_as_HOCON()
    {
        var file = _folder.Write("node.json", """{ "presence": { "shards": 16 }, "akka": { "loglevel": "ERROR" } }""");

        var read = OptionsOf(HostApplication.ReadSettings(["--config", file])).Read();

        Assert.Equal((16, "ERROR"), (read.Settings.ShardCount, read.Config.GetString("akka.loglevel")));
    }

    [Fact]
    public void A_JSON_file_in_another_encoding_is_rejected_with_the_line()
    {
        var file = Path.Combine(_folder.FullName, "settings.json");
        File.WriteAllText(file, "{ // Rooms\n// Räume\n\"Presence\": { \"ClusterName\": \"Räume\" } }", Encoding.Latin1);

        var message = Assert.Throws<HostStartException>(() => HostApplication.ReadSettings(["--config", file])).Message;

        Assert.Contains("line 3: not valid UTF-8 or UTF-16", message, StringComparison.Ordinal);
    }

    private static PresenceTrackerOptions OptionsOf(HostSettings settings)
    {
        var options = new PresenceTrackerOptions();
        settings.ApplyTo(options);
        return options;
    }
}
