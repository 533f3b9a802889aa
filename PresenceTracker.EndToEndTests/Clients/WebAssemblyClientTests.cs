using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.FileProviders;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>The .NET client in a browser, which hides the status of a rejected WebSocket. It downloads the WebAssembly runtime.</summary>
public sealed class WebAssemblyClientTests(Chromium chromium) : IClassFixture<Chromium>
{
    private const string Program = """
        using Microsoft.AspNetCore.SignalR;
        using PresenceTracker.SignalR.Client;

        var client = new PresenceHubClient(args[0]);
        client.Disconnected += error => Console.WriteLine((error as HubException)?.GetErrorCode() ?? $"{error}");
        await client.StartAsync();
        await new PresenceRoom(client, "room").JoinAsync();
        Console.WriteLine("Joined");
        client.Connected += () => Console.WriteLine("Reconnected");
        await Task.Delay(Timeout.Infinite);
        """;

    private const string Script = """
        const { dotnet } = await import("/_framework/dotnet.js");
        dotnet.withApplicationArguments(`${location.origin}/hubs/presence`).run();
        """;

    [BrowserFact]
    public async Task The_client_reports_an_expired_cookie_and_recovers_after_a_sign_in_in_another_tab()
    {
        using var folder = new TestFolder();
        using var files = new PhysicalFileProvider(await PublishAsync(folder));
        await using var app = await SignInApp.StartAsync(SignInSetup.OpenIdConnect, "http://127.0.0.1:0", map: web =>
            web.UseStaticFiles(new StaticFileOptions { FileProvider = files, ServeUnknownFileTypes = true })
        );
        var page = await chromium.NewPageAsync(new() { BaseURL = $"{app.Url}" });
        var printed = new ConcurrentQueue<string>();
        page.Console += (_, message) => printed.Enqueue(message.Text);
        await SignInExpiryTests.SignInAsync(page);
        await page.EvaluateAsync($"async () => {{ {Script} }}");
        await PrintsAsync("Joined");

        app.Advance(17);

        await PrintsAsync(PresenceErrorCodes.Unauthenticated);
        Assert.Equal("/me", Assert.Single(app.StartedSignIns).Value);
        await SignInExpiryTests.SignInAsync(await page.Context.NewPageAsync());
        await PrintsAsync("Reconnected");

        Task PrintsAsync(string line) => Expect.UntilAsync(() => printed.Contains(line), line, () => string.Join('\n', printed));
    }

    /// <returns>The folder to serve.</returns>
    private static async Task<string> PublishAsync(TestFolder folder)
    {
        const string Client = "PresenceTracker.SignalR.Client.dll";
        var signalRVersion = FileVersionInfo.GetVersionInfo(typeof(HubConnection).Assembly.Location).ProductVersion!.Split('+')[0];
        File.Copy(typeof(PresenceHubClient).Assembly.Location, Path.Combine(folder.FullName, Client));
        folder.Write("Program.cs", Program);
        var project = folder.Write(
            "Tab.csproj",
            $"""
            <Project Sdk="Microsoft.NET.Sdk.WebAssembly">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <PublishTrimmed>false</PublishTrimmed>
                <CompressionEnabled>false</CompressionEnabled>
                <NuGetAudit>false</NuGetAudit>
              </PropertyGroup>
              <ItemGroup>
                <Reference Include="{Client}" />
                <PackageReference Include="Microsoft.AspNetCore.SignalR.Client" Version="{signalRVersion}" />
              </ItemGroup>
            </Project>
            """
        );
        var output = Path.Combine(folder.FullName, "out");
        await ConsoleProcess.ExecuteAsync(TimeSpan.FromMinutes(5), "dotnet", "publish", project, "-o", output, "--disable-build-servers");
        return Path.Combine(output, "wwwroot");
    }
}
