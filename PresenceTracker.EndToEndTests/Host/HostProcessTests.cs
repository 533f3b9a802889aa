using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace PresenceTracker.EndToEndTests.Host;

/// <summary>The Host's console output, exit codes and signal handling.</summary>
public sealed class HostProcessTests
{
    private const string StoreNotice = "Bans and last-seen times are stored in";
    private static readonly string Program = typeof(global::PresenceTracker.Host.HostProgram).Assembly.Location;

    [Fact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task The_Host_logs_its_store_and_one_line_at_startup_and_exits_cleanly_on_SIGTERM()
    {
        var (http, port) = (FreePorts.Take(), FreePorts.Take());
        await using var host = new ConsoleProcess(
            Program,
            ["--urls", $"http://127.0.0.1:{http}", "--node-port", $"{port}", "--cluster-name", "mine"]
        );

        Assert.Contains(StoreNotice, await host.NextLineAsync(), StringComparison.Ordinal);
        var line = await host.NextLineAsync();

        Assert.Matches(
            $"PresenceTracker [0-9.]+ serves http://127.0.0.1:{http}; it is node 127.0.0.1:{port} of cluster mine, alone$",
            line
        );
        using var client = new HttpClient();
        Assert.Contains("ready", await client.GetStringAsync($"http://127.0.0.1:{http}/health/ready"), StringComparison.Ordinal);
        host.Terminate();
        Assert.EndsWith(
            $"Node 127.0.0.1:{port} received SIGTERM, the signal to shut down",
            await host.NextLineAsync(),
            StringComparison.Ordinal
        );
        await host.AssertCleanExitAsync();
        Assert.Equal("", await host.ReadToEndAsync());
    }

    [Fact]
    public async Task A_port_in_use_fails_startup_with_one_line()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;

        await AssertStartFailsAsync($"127.0.0.1:{port}", "--urls", $"http://127.0.0.1:{port}", "--node-port", "0");
        await AssertStartFailsAsync(
            $"127.0.0.1:{port} (options: --node-host or PRESENCE_NODE_HOST, --node-port or PRESENCE_NODE_PORT)",
            "--urls",
            "http://127.0.0.1:0",
            "--node-port",
            $"{port}"
        );
    }

    /// <summary>Docker Compose passes unset variables as empty, and users mount their own settings file.</summary>
    [Fact]
    public async Task Container_settings_override_appsettings_and_empty_framework_variables_are_ignored()
    {
        using var image = new HostFolder("""{ "Presence": { "Urls": "http://127.0.0.1:0", "NodePort": 0 } }""", "container.json");
        await File.WriteAllTextAsync(
            image.PathOf("appsettings.Production.json"),
            """{ "Presence": { "Urls": "http://localhost:1", "ClusterName": "mine" } }"""
        );
        string[] variables = ["Logging__LogLevel__Akka=", "Logging__LogLevel__Microsoft=", "Kestrel__Certificates__Default__Path="];
        await using var host = new ConsoleProcess("env", [.. variables, "dotnet", image.Program]);

        // If an empty variable had cleared the log level, the first line would come from ASP.NET Core.
        Assert.Contains(StoreNotice, await host.NextLineAsync(), StringComparison.Ordinal);
        Assert.Matches("serves http://127.0.0.1:[0-9]+; it is node 127.0.0.1:[0-9]+ of cluster mine", await host.NextLineAsync());
    }

    [Theory]
    [InlineData("Presence:hub", "http", """{ "Presence": { "hub": { "TopicsMax": 0 } } }""")]
    [InlineData("Presence:hub", "http", """{ "Presence": { "hub": { "TopicsMax": "many" } } }""")]
    [InlineData("Presence:hub", "http", """{ "Presence": { "hub": { "Topics": 1 } } }""")]
    [InlineData(
        "/missing.pfx: the file does not exist",
        "https",
        """{ "Kestrel": { "Certificates": { "Default": { "Path": "missing.pfx" } } } }"""
    )]
    [InlineData("Kestrel:Certificates", "https", """{ "Kestrel": { "Certificates": { "Default": { "Path": "appsettings.json" } } } }""")]
    public async Task An_invalid_setting_fails_startup_with_one_line(string expected, string scheme, string settings)
    {
        using var folder = new HostFolder(settings);

        await AssertStartFailsAsync(expected, folder.Program, ["--urls", $"{scheme}://127.0.0.1:0", "--node-port", "0"]);
    }

    [Fact]
    public async Task A_public_host_name_without_an_API_key_fails_startup()
    {
        using var folder = new HostFolder("""{ "AllowedHosts": "presence.example;localhost" }""");

        await AssertStartFailsAsync("through a reverse proxy", folder.Program, ["--urls", "http://127.0.0.1:0", "--node-port", "0"]);
    }

    [Fact]
    public async Task Hub_options_are_read_from_the_settings_file()
    {
        using var folder = new HostFolder("""{ "Presence": { "hub": { "TopicsMax": 1 } } }""");
        await using var host = await HostProcess.StartAsync(new HostProcessOptions { Program = folder.Program });
        await using var hub = new HubConnectionBuilder().WithUrl(host.Hub).Build();
        await hub.StartAsync().InTime();
        await hub.InvokeAsync<string>("Join", "room:1", "alice", null).InTime();

        var refused = await Assert.ThrowsAsync<HubException>(() => hub.InvokeAsync<string>("Join", "room:2", "alice", null).InTime());

        Assert.Contains("at most 1", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_malformed_settings_file_fails_startup_with_one_line()
    {
        using var folder = new HostFolder("""{ "Presence": """, "appsettings.json");

        await AssertStartFailsAsync(folder.PathOf("appsettings.json"), folder.Program, ["--node-port", "0"]);

        using var malformed = new HostFolder("{\n  \"Presence\": {\n    \"shards\": }\n}", "appsettings.json");
        await AssertStartFailsAsync("Line 3: ", malformed.Program, ["--node-port", "0"]);
    }

    /// <summary>The settings file is a named pipe, so startup blocks until the test writes to it.</summary>
    [Fact]
    public async Task SIGTERM_during_startup_exits_cleanly()
    {
        using var folder = new HostFolder("{}");
        var pipe = folder.PathOf("node.conf");
        Assert.Equal(0, MakePipe(pipe, 0b110_000_000));
        await using var host = new ConsoleProcess(folder.Program, ["--urls", "http://127.0.0.1:0", "--node-port", "0", "--config", pipe]);
        await using (var settings = await Task.Run(() => new StreamWriter(pipe)).InTime())
        {
            host.Terminate();
            await settings.WriteAsync("presence.shards = 8");
        }

        await host.AssertCleanExitAsync();
        Assert.DoesNotContain("xception", await host.ReadToEndAsync(), StringComparison.Ordinal);
    }

    /// <summary>Users press Ctrl+C until the prompt returns.</summary>
    [Fact]
    public async Task Repeated_SIGINT_exits_cleanly()
    {
        await using var host = await HostProcess.StartAsync();
        using var presses = new PeriodicTimer(TimeSpan.FromMilliseconds(1));
        var ended = host.AssertCleanExitAsync();
        while (!ended.IsCompleted)
        {
            try
            {
                host.Interrupt();
                await presses.WaitForNextTickAsync();
            }
            catch (InvalidOperationException)
            {
                // The process has just exited.
                break;
            }
        }

        await ended;
    }

    private static Task AssertStartFailsAsync(string expected, params string[] arguments) =>
        AssertStartFailsAsync(expected, Program, arguments);

    private static async Task AssertStartFailsAsync(string expected, string program, string[] arguments)
    {
        await using var host = new ConsoleProcess(program, arguments);

        Assert.Equal(1, await host.ExitedAsync());
        var printed = await host.ReadToEndAsync();
        Assert.StartsWith("PresenceTracker cannot start: ", printed, StringComparison.Ordinal);
        Assert.Contains(expected, printed, StringComparison.Ordinal);
        Assert.Single(printed.TrimEnd().Split('\n'));
    }

    [DllImport(
        "libc",
        EntryPoint = "mkfifo",
        SetLastError = true,
        CharSet = CharSet.Ansi,
        BestFitMapping = false,
        ThrowOnUnmappableChar = true
    )]
    private static extern int MakePipe(string path, uint mode);
}
