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

    [Fact]
    public void A_JSON_file_with_Akka_settings_is_still_read_as_HOCON()
    {
        var file = _folder.Write("node.json", """{ "presence": { "shards": 16 }, "akka": { "loglevel": "ERROR" } }""");

        var read = OptionsOf(HostApplication.ReadSettings(["--config", file])).Read();

        Assert.Equal((16, "ERROR"), (read.Settings.ShardCount, read.Config.GetString("akka.loglevel")));
    }

    [Theory]
    [InlineData("settings.json", """ "Presence": { "ClusterName": "chat" } """)]
    [InlineData("settings.json", """ "presence": { "cluster-name": "chat" }, "akka": { "loglevel": "ERROR" }, "redis": { "a": 1 } """)]
    [InlineData("node.conf", """ "presence": { "cluster-name": "chat" } """)]
    public async Task Logging_and_Kestrel_apply_in_a_JSON_file_that_is_also_valid_HOCON(string name, string others)
    {
        var url = $"http://127.0.0.1:{FreePorts.Take()}/";
        var json = $$"""
            {
              "Logging": { "Console": { "FormatterName": "json" }, "LogLevel": { "Chat.Rooms": "Trace" } },
              "Kestrel": { "Endpoints": { "Http": { "Url": "{{url}}" } } },
              {{others}}
            }
            """;

        await using var host = await HostNode.StartAsync("--config", _folder.Write(name, json));

        Assert.Equal(("chat", url), (host.Tracker.Settings.ClusterName, $"{host.Url}"));
        Assert.Equal("json", host.Services.GetRequiredService<IOptions<ConsoleLoggerOptions>>().Value.FormatterName);
        Assert.True(host.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Chat.Rooms").IsEnabled(LogLevel.Trace));
    }

    [Theory]
    [InlineData("Logging", "node.conf", "presence.cluster-name = chat\nLogging.LogLevel.Default = Debug")]
    [InlineData("Kestrel", "node.json", "# HOCON\n{ presence { cluster-name: chat }, Kestrel { AddServerHeader: true } }")]
    [InlineData("Loging", "node.json", """{ "Presence": { "ClusterName": "chat" }, "Loging": { "LogLevel": { "Default": "Debug" } } }""")]
    public async Task A_section_of_ASP_NET_Core_that_cannot_apply_is_named_in_a_warning(string section, string name, string text)
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.Host.StartNotice");

        await using var host = await HostNode.StartAsync(
            services => services.AddSingleton<ILoggerProvider>(log),
            ["--config", _folder.Write(name, text)]
        );

        Assert.Equal("chat", host.Tracker.Settings.ClusterName);
        Assert.StartsWith($"Ignoring the section {section} ", (await log.NextAsync()).Text, StringComparison.Ordinal);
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
