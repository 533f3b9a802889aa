using PresenceTracker.EndToEndTests.Packages;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Builds a program outside the repository from the packages and the manual's one line, and runs two copies of it.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class RedisPackageTests(PackageFolder packages) : WebServerTest
{
    private const string NewestLibrary = "3.4.35";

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
    [Fact]
    public async Task The_line_from_the_manual_forms_a_cluster_with_the_newest_client_library_on_a_Redis_Cluster()
    {
        var servers = await RedisServer.StartClusterAsync(DisposeAfterTest);
        var urls = await Task.WhenAll(servers.Select(server => server.AddUserAsync("presence")));
        await RunAsync("NewestLibraryOnCluster", NewestLibrary, urls[0]);
    }

    private async Task RunAsync(string name, string libraryVersion, string connectionString)
    {
        var line = Repository
            .Read("docs", "operations", "redis.md")
            .Split('\n')
            .First(text => text.StartsWith("builder.Services.AddPresenceRedis("));
        using var folder = new TestFolder();
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        await programs.AddAsync(
            name,
            $$"""
            using PresenceTracker;

            var builder = WebApplication.CreateBuilder(args);
            builder.Services.AddSignalR().AddPresence();
            {{line}}
            var app = builder.Build();
            await app.StartAsync();

            var tracker = app.Services.GetRequiredService<Tracker>();
            foreach (var number in Enumerable.Range(0, 2000))
                await tracker.TrackAsync("room", $"{Environment.ProcessId} {number}", PresenceTracker.Owners.Owner.Connection("test"));
            while (tracker.List("room").KeyCount < 4000)
                await Task.Delay(10);
            Console.WriteLine($"{tracker.Nodes.Count} nodes list all users");
            await app.WaitForShutdownAsync();
            """,
            ["PresenceTracker.SignalR", "PresenceTracker.Redis"],
            ("StackExchange.Redis", libraryVersion)
        );

        string[] arguments = ["--urls", "http://127.0.0.1:0", "--ConnectionStrings:redis", connectionString];
        await using var first = programs.Start(name, arguments);
        await using var second = programs.Start(name, arguments);
        await Task.WhenAll(first.PrintsAsync("2 nodes list all users"), second.PrintsAsync("2 nodes list all users"));
    }
}
