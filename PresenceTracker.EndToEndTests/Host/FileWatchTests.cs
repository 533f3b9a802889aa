namespace PresenceTracker.EndToEndTests.Host;

/// <summary>On Linux, all processes of a user share a small number of inotify instances.</summary>
public sealed class FileWatchTests
{
    [Fact]
    public async Task The_server_starts_with_HTTPS_when_no_inotify_instance_is_left()
    {
        using var authority = new TestAuthority();
        var (certificate, key) = authority.Write("server", DateTimeOffset.UtcNow.AddDays(1));
        var endpoint = new { Url = "https://127.0.0.1:0", Certificate = new { Path = certificate, KeyPath = key } };
        using var folder = new HostFolder(JsonSerializer.Serialize(new { Kestrel = new { Endpoints = new { Https = endpoint } } }));

        // A new user namespace has its own limit, so other processes are not affected.
        const string WithoutInotify = """echo 0 > /proc/sys/user/max_inotify_instances && exec dotnet "$0" --node-port 0""";
        await using var host = new ConsoleProcess("unshare", "--user", "--map-root-user", "sh", "-c", WithoutInotify, folder.Program);

        await host.PrintsAsync(" serves https://");
    }

    [Fact]
    public async Task A_changed_log_level_applies_without_a_restart()
    {
        using var folder = new HostFolder("""{ "Logging": { "LogLevel": { "Microsoft": "Warning" } } }""", "appsettings.json");
        await using var host = await HostProcess.StartAsync(new HostProcessOptions { Program = folder.Program });
        const string Routed = "Executing endpoint";
        Assert.DoesNotContain(Routed, host.Log, StringComparison.Ordinal);

        await File.WriteAllTextAsync(
            folder.PathOf("appsettings.json"),
            """{ "Logging": { "LogLevel": { "Microsoft": "Information" } } }"""
        );

        await Eventually.HoldsAsync("a request in the log", TimeSpan.FromSeconds(60), async () =>
            await host.IsReadyAsync() && host.Log.Contains(Routed, StringComparison.Ordinal) ? null : host.Log
        );
    }
}
