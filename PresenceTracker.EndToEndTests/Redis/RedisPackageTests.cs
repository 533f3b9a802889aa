using System.Text.RegularExpressions;
using PresenceTracker.EndToEndTests.Packages;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Builds a program outside the repository from the packages and the manual's one line, and runs copies of it.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class RedisPackageTests(PackageFolder packages) : WebServerTest
{
    private const string NewestLibrary = "4.0.39";
    private const string SetFeatureFlag = """ConnectionMultiplexer.SetFeatureFlag("DedicatedThreads", true)""";

    private const string BorrowConnection = """
        var connection = ConnectionMultiplexer.Connect(new Uri(builder.Configuration.GetConnectionString("redis")!).Authority);
        builder.Services.Configure<PresenceTrackerOptions>(options => options.Transport = new RedisTransport(connection));
        """;

    [Fact]
    public async Task The_line_from_the_manual_forms_a_cluster_with_the_client_library_that_the_backplane_of_SignalR_brings()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        await RunAsync("OldestLibrary", "2.7.27", await redis.AddUserAsync("presence"));
    }

    [Fact]
    public async Task The_line_from_the_manual_forms_a_cluster_with_the_newest_client_library()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        await RunAsync("NewestLibrary", NewestLibrary, await redis.AddUserAsync("presence"));
    }

    /// <summary>Newer versions choose the server of a Redis Cluster differently, and prefer the protocol RESP3.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_user_leaves_when_each_server_of_a_Redis_Cluster_fails_with_the_newest_client_library(bool freezes)
    {
        const string Name = "NewestLibraryOnCluster";
        using var folder = new TestFolder();
        var programs = await BuildAsync(folder, Name, NewestLibrary);
        var servers = await RedisServer.StartClusterAsync(DisposeAfterTest);
        var urls = await Task.WhenAll(servers.Select(server => server.AddUserAsync("presence")));
        List<ConsoleProcess> nodes = [.. urls.Select(Start)];
        await AssertAllListedAsync(nodes);

        foreach (var server in servers)
            await server.FailAndRecoverAsync(freezes, "presence");

        nodes.Add(Start(urls[0]));
        await AssertAllListedAsync(nodes);

        ConsoleProcess Start(string url) => DisposeAfterTest(programs.Start(Name, ArgumentsFor(url)));
    }

    [Fact]
    public async Task No_user_leaves_in_a_failover_with_the_newest_client_library()
    {
        const string Name = "NewestLibraryInFailover";
        using var folder = new TestFolder();
        var programs = await BuildAsync(folder, Name, NewestLibrary);
        var redis = DisposeAfterTest(await ManagedRedis.StartAsync());
        await redis.OnBothAsync(server => server.AddUserAsync("presence"));
        List<ConsoleProcess> nodes = [Start(), Start()];
        await AssertAllListedAsync(nodes);

        foreach (var kind in (FailoverKind[])[FailoverKind.ConnectionsStay, FailoverKind.ConnectionsGoSilent])
        {
            await redis.FailOverAsync(kind, TimeSpan.FromSeconds(4));

            // A newcomer connects to the new primary, so it finds the others only if they have followed.
            nodes.Add(Start());
            await AssertAllListedAsync(nodes);
        }

        ConsoleProcess Start() =>
            DisposeAfterTest(programs.Start(Name, ArgumentsFor($"redis://presence:Hunter2@{redis.AddName().EndPoint}")));
    }

    [Fact]
    public async Task A_node_warns_if_the_connection_of_the_application_sends_on_the_thread_pool()
    {
        const string Name = "NewestLibraryBorrowed";
        using var folder = new TestFolder();
        var programs = await BuildAsync(folder, Name, NewestLibrary, BorrowConnection);
        var redis = DisposeAfterTest(await RedisServer.StartAsync());

        await using var node = programs.Start(Name, ArgumentsFor(redis.Url));

        await node.PrintsAsync(Regex.Escape(SetFeatureFlag));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_user_leaves_while_a_thread_pool_is_blocked_with_the_newest_client_library(bool isBorrowed)
    {
        const string Name = "NewestLibraryBlocked";
        using var folder = new TestFolder();
        var programs = await BuildAsync(folder, Name, NewestLibrary, isBorrowed ? $"{SetFeatureFlag};\n{BorrowConnection}" : null);
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        List<ConsoleProcess> nodes = [Start(), Start()];
        await AssertAllListedAsync(nodes);

        await nodes[0].WriteLineAsync("block");
        await nodes[0].PrintsAsync("^Unblocked");

        nodes.Add(Start());
        await AssertAllListedAsync(nodes);

        ConsoleProcess Start() => DisposeAfterTest(programs.Start(Name, ArgumentsFor(redis.Url)));
    }

    private static string[] ArgumentsFor(string connectionString) =>
        ["--urls", "http://127.0.0.1:0", "--ConnectionStrings:redis", connectionString];

    private static async Task AssertAllListedAsync(List<ConsoleProcess> nodes)
    {
        var lines = await Task.WhenAll(
            nodes.Select(node => node.PrintsAsync($@"{nodes.Count} nodes list {nodes.Count * 2000} users, (\d+) left"))
        );
        Assert.All(lines, line => Assert.Equal("0", line.Groups[1].Value));
    }

    private async Task RunAsync(string name, string libraryVersion, string connectionString)
    {
        using var folder = new TestFolder();
        var programs = await BuildAsync(folder, name, libraryVersion);
        await using var first = programs.Start(name, ArgumentsFor(connectionString));
        await using var second = programs.Start(name, ArgumentsFor(connectionString));
        await AssertAllListedAsync([first, second]);
    }

    private async Task<UserPrograms> BuildAsync(TestFolder folder, string name, string libraryVersion, string? setup = null)
    {
        setup ??= Repository
            .Read("docs", "operations", "redis.md")
            .Split('\n')
            .First(text => text.StartsWith("builder.Services.AddPresenceRedis("));
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        await programs.AddAsync(
            name,
            $$"""
            using PresenceTracker;
            using StackExchange.Redis;

            var builder = WebApplication.CreateBuilder(args);
            builder.Services.AddSignalR().AddPresence();
            {{setup}}
            var app = builder.Build();
            await app.StartAsync();
            new Thread(() =>
            {
                if (Console.ReadLine() != "block")
                    return;
                var unblocked = new ManualResetEvent(false);
                for (var item = 0; item < 1_000; item++)
                    ThreadPool.QueueUserWorkItem(_ => unblocked.WaitOne());
                Thread.Sleep(25_000);
                unblocked.Set();
                Console.WriteLine("Unblocked");
            }) { IsBackground = true }.Start();

            var tracker = app.Services.GetRequiredService<Tracker>();
            foreach (var number in Enumerable.Range(0, 2000))
                await tracker.TrackAsync("room", $"{Environment.ProcessId} {number}", PresenceTracker.Owners.Owner.Connection("test"));
            for (var (listed, left) = (0, 0); ; await Task.Delay(10))
            {
                var count = tracker.List("room").KeyCount;
                left += Math.Max(0, listed - count);
                if (count != listed)
                    Console.WriteLine($"{tracker.Nodes.Count} nodes list {count} users, {left} left");
                listed = count;
            }
            """,
            ["PresenceTracker.SignalR", "PresenceTracker.Redis"],
            ("StackExchange.Redis", libraryVersion)
        );
        return programs;
    }
}
