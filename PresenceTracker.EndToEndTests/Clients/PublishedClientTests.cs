using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>A game client in C# 9, which Unity uses, is published without warnings and runs against a Host.</summary>
public sealed class PublishedClientTests
{
    private const string Program = """
        using System;
        using System.Text.Json.Serialization;
        using System.Threading.Tasks;
        using Microsoft.AspNetCore.SignalR;
        using Microsoft.AspNetCore.SignalR.Client;
        using Microsoft.Extensions.DependencyInjection;
        using PresenceTracker.SignalR.Client;

        var options = new PresenceHubClientOptions { JsonSerializerOptions = GameJson.Default.Options };
        await PlayAsync("ann", new PresenceHubClient(args[0], () => Task.FromResult(""), options));

        var connection = new HubConnectionBuilder()
            .WithUrl(args[0])
            .AddJsonProtocol(json => json.PayloadSerializerOptions.TypeInfoResolver = GameJson.Default)
            .Build();
        await PlayAsync("bob", new PresenceHubClient(connection));

        static async Task PlayAsync(string name, PresenceHubClient client)
        {
            var room = new PresenceRoom(client, "match");
            var message = new TaskCompletionSource<RoomMessage>();
            var friend = new TaskCompletionSource<string>();
            room.MessageReceived += message.SetResult;
            client.Friends.Changed += (key, _) => friend.TrySetResult(key);
            client.Friends.Add(name, "carol", "dave");
            client.Friends.Remove("carol", "dave");
            await client.StartAsync();

            await room.JoinAsync(name, new Player(Team.Blue));
            room.Keys[name].Metas[0].TryAs<Player>(out var me);
            await room.UpdateAsync<Player>(player => player with { Team = Team.Red });
            await room.SendAsync("switched", new Player(Team.Red));
            var lastSeen = await client.Friends.LastSeenAsync(name, "carol");
            Console.WriteLine($"{await friend.Task} {me.Team} {(await message.Task).As<Player>().Team} {lastSeen.Count}");
            try
            {
                await room.UpdateAsync(new { isInContext = false });
            }
            catch (HubException error) when (error.InnerException is NotSupportedException)
            {
                Console.WriteLine("unknown type");
            }

            var ownTopic = "home:" + name;
            await new PresenceRoom(client, ownTopic).TrackAsync(name, new Player(Team.Blue));
            using var keys = client.WatchKeys(ownTopic, new[] { name });
            using var page = client.WatchPage(ownTopic, offset: 0, limit: 10);
            using var counts = client.WatchCounts(new[] { ownTopic });
            await Task.WhenAll(keys.WaitUntilActiveAsync(), page.WaitUntilActiveAsync(), counts.WaitUntilActiveAsync());
            Console.WriteLine($"views {page.Users[0].Key} {keys.Users[name].Metas[0].As<Player>().Team} {counts.Counts[ownTopic].Keys}");

            await room.LeaveAsync();
            await client.DisposeAsync();
        }

        enum Team { Red, Blue }

        record Player(Team Team);

        [JsonSourceGenerationOptions(UseStringEnumConverter = true)]
        [JsonSerializable(typeof(Player))]
        partial class GameJson : JsonSerializerContext { }
        """;

    [Fact]
    public Task A_trimmed_client_runs() => PublishAndRunAsync("PublishTrimmed");

    [Fact]
    public Task A_Native_AOT_client_runs() => PublishAndRunAsync("PublishAot");

    private static async Task PublishAndRunAsync(string property)
    {
        using var folder = new TestFolder();
        var output = Path.Combine(folder.FullName, "out");
        var signalRVersion = FileVersionInfo.GetVersionInfo(typeof(HubConnection).Assembly.Location).ProductVersion!.Split('+')[0];

        // A copy, so that the build does not take the client's dependencies from the folder of the tests.
        const string Client = "PresenceTracker.SignalR.Client.dll";
        File.Copy(typeof(PresenceHubClient).Assembly.Location, Path.Combine(folder.FullName, Client));
        folder.Write("Program.cs", Program);
        var project = folder.Write(
            "Game.csproj",
            $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <LangVersion>9</LangVersion>
                <{property}>true</{property}>
                <TrimmerSingleWarn>false</TrimmerSingleWarn>
                <InvariantGlobalization>true</InvariantGlobalization>
                <NuGetAudit>false</NuGetAudit>
                <DisableTransitiveFrameworkReferenceDownloads>true</DisableTransitiveFrameworkReferenceDownloads>
              </PropertyGroup>
              <ItemGroup>
                <Reference Include="{Client}" />
                <PackageReference Include="Microsoft.AspNetCore.SignalR.Client" Version="{signalRVersion}" />
              </ItemGroup>
            </Project>
            """
        );
        string[] publish = ["publish", project, "-o", output, "-warnaserror", "--disable-build-servers", "-v", "q"];
        await ConsoleProcess.ExecuteAsync(TimeSpan.FromMinutes(10), "dotnet", publish);
        await using var host = await HostNode.StartAsync();

        var printed = await ConsoleProcess.ExecuteAsync(Path.Combine(output, "Game"), $"{host.Hub}");

        Assert.Equal(
            ["ann Blue Red 2", "unknown type", "views ann Blue 1", "bob Blue Red 2", "unknown type", "views bob Blue 1"],
            printed.Trim().Split(Environment.NewLine)
        );
    }
}
