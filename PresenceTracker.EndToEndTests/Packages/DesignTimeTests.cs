using System.Net.Sockets;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>Tools that run an application to inspect it must not start a real node.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class DesignTimeTests
{
    [Fact]
    public async Task A_build_that_generates_the_OpenAPI_document_opens_no_port_or_store_and_contacts_no_seed()
    {
        // A node that tried to listen on this port would fail the build.
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        using var application = await TemplateApplication.CreateAsync("webapi");
        var store = Path.Combine(application.Folder, "presence.db");
        application.AddItem("""<PackageReference Update="Microsoft.AspNetCore.OpenApi" Version="11.0.1" />""");
        application.AddItem("""<PackageReference Include="Microsoft.Extensions.ApiDescription.Server" Version="11.0.1" />""");
        application.AddItem("""<PackageReference Include="Microsoft.Data.Sqlite" Version="11.0.1" />""");
        application.AddItem($"""<Reference Include="{Path.Combine(AppContext.BaseDirectory, "PresenceTracker.Sqlite.dll")}" />""");
        application.Paste(
            $$"""
            builder.Services.AddPresenceApi().AddPresenceTracker(options =>
            {
                options.NodePort = {{((IPEndPoint)taken.LocalEndpoint).Port}};
                options.Seeds.Add("{{taken.LocalEndpoint}}");
                options.Store = new PresenceTracker.SqliteTrackerStore("{{store}}");
            });
            app.MapPresenceApi();
            """
        );

        await application.BuildAsync();

        Assert.Contains("/api/topics", await File.ReadAllTextAsync(Path.Combine(application.Folder, "obj", "Site.json")));
        Assert.False(File.Exists(store));
        Assert.False(taken.Pending());
    }

    [Fact]
    public async Task A_node_in_the_process_of_a_design_time_tool_opens_no_port_or_store()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        using var folder = new TestFolder();
        using var program = new CompiledProgram(
            """
            using PresenceTracker;

            var options = new PresenceTrackerOptions { NodePort = int.Parse(args[0]), Store = new SqliteTrackerStore(args[1]) };
            await using var node = await PresenceNode.StartAsync(options);
            Console.WriteLine("Ready");
            """,
            assemblyName: "GetDocument.Insider"
        );

        await using var tool = program.Start($"{((IPEndPoint)taken.LocalEndpoint).Port}", Path.Combine(folder.FullName, "presence.db"));

        await tool.PrintsAsync("^Ready$");
        Assert.Empty(Directory.GetFiles(folder.FullName));
    }

    [Theory]
    [InlineData("GetDocument.Insider", false)]
    [InlineData("dotnet-swagger", false)]
    [InlineData("NSwag.AspNetCore.Launcher", false)]
    [InlineData("ef", false)]
    [InlineData("App.Tests", true)]
    public async Task Only_a_design_time_host_creates_no_handler(string entryAssembly, bool runsHandler)
    {
        using var program = new CompiledProgram(
            """
            using Microsoft.Extensions.DependencyInjection;
            using Microsoft.Extensions.Hosting;
            using PresenceTracker;
            using PresenceTracker.Handlers;
            using PresenceTracker.Protocol.Presences;

            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddPresenceTracker(options => options.InMemory = true).AddScopedPresenceHandler<Attendance>();
            using var host = builder.Build();
            await host.StartAsync();
            await host.Services.GetRequiredService<Tracker>().Ready;
            await host.StopAsync();
            Console.WriteLine($"Created: {Attendance.WasCreated}");

            sealed class Attendance : IPresenceHandler
            {
                public static bool WasCreated;
                public Attendance() => WasCreated = true;
                public PresenceHandlerScope Scope => PresenceHandlerScope.OneNode;
                public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken token) => default;
            }
            """,
            assemblyName: entryAssembly
        );

        await using var tool = program.Start();

        await tool.PrintsAsync($"^Created: {runsHandler}$");
    }

    [Fact]
    public async Task A_tracker_in_the_actor_system_of_a_design_time_host_contacts_no_seed()
    {
        using var seed = new TcpListener(IPAddress.Loopback, 0);
        seed.Start();
        using var program = new CompiledProgram(
            """
            var remoting = "akka.actor.provider = remote, akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }";
            using var system = Akka.Actor.ActorSystem.Create("app", $"{remoting}\npresence.seeds = [\"{args[0]}\"]");
            await PresenceTracker.PresenceTrackerExtension.For(system).Tracker.Ready;
            Console.WriteLine("Ready");
            """,
            assemblyName: "GetDocument.Insider"
        );

        await using var tool = program.Start($"{seed.LocalEndpoint}");

        await tool.PrintsAsync("^Ready$");
        Assert.False(seed.Pending());
    }
}
