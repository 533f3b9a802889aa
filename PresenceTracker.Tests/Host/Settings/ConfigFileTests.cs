using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;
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

    [Theory]
    [InlineData("utf-8", "settings.JSON", """{ "Presence": { "//": "Räume", "Shards": 16 } }""")]
    [InlineData("utf-16", "settings.json", """{ "Presence": { "//": "Räume", "Shards": 16 } }""")]
    [InlineData("utf-8", "node.conf", "presence.shards = 16 # Räume")]
    [InlineData("utf-16", "node.conf", """{ "presence": { "shards": 16 } }""")]
    public void A_file_with_a_byte_order_mark_is_read(string encoding, string name, string text)
    {
        var file = Path.Combine(_folder.FullName, name);
        File.WriteAllText(file, text + "\r\n", Encoding.GetEncoding(encoding));

        Assert.Equal(16, OptionsOf(HostApplication.ReadSettings(["--config", file])).Read().Settings.ShardCount);
    }

    [Fact]
    public async Task Logging_and_Kestrel_apply_in_a_JSON_file()
    {
        var url = $"http://127.0.0.1:{FreePorts.Take()}/";
        var json = $$"""
            {
              "Logging": { "Console": { "FormatterName": "json" }, "LogLevel": { "Chat.Rooms": "Trace" } },
              "Kestrel": { "Endpoints": { "Http": { "Url": "{{url}}" } } },
              "Presence": { "ClusterName": "chat" }
            }
            """;

        await using var host = await HostNode.StartAsync("--config", _folder.Write("settings.json", json));

        Assert.Equal(("chat", url), (host.Tracker.Settings.ClusterName, $"{host.Url}"));
        Assert.Equal("json", host.Services.GetRequiredService<IOptions<ConsoleLoggerOptions>>().Value.FormatterName);
        Assert.True(host.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Chat.Rooms").IsEnabled(LogLevel.Trace));
    }

    [Theory]
    [InlineData("node.conf", "presence.cluster-name = chat\nLogging.LogLevel.Default = Debug", "Logging: move this section")]
    [InlineData("node.conf", """{ "Kestrel": { "AddServerHeader": true } }""", "Kestrel: move this section")]
    [InlineData("node.json", """{ "presence": { "shards": 16 }, "akka": { "loglevel": "ERROR" } }""", "the extension .conf")]
    [InlineData("node.json", """{ "Loging": { "LogLevel": { "Default": "Debug" } } }""", "did you mean Logging?")]
    public void A_section_that_the_format_of_the_file_does_not_support_stops_startup(string name, string text, string error)
    {
        var failure = Assert.Throws<HostStartException>(() => HostApplication.ReadSettings(["--config", _folder.Write(name, text)]));

        Assert.Contains(error, failure.Message, StringComparison.Ordinal);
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
