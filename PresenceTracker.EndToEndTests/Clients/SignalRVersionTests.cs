using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Clients.Compatibility;

namespace PresenceTracker.EndToEndTests.Clients;

public sealed class SignalRVersionTests : SignalRContractTestBase
{
    private const string NewestVersion = "11.0.0";

    // The package requires at least the version that it is built with.
    public static TheoryData<string> SupportedVersions => new() { VersionOf(typeof(HubConnection).Assembly.Location), NewestVersion };

    [Theory]
    [MemberData(nameof(SupportedVersions))]
    public async Task The_contract_holds_with_the_oldest_and_the_newest_version(string version)
    {
        using var folder = new TestFolder();
        var output = await BuildProgramAsync(folder, version);

        await ConsoleProcess.ExecuteAsync(TimeSpan.FromMinutes(2), "dotnet", Path.Combine(output, "Contract.dll"), Url);

        Assert.Equal(version, VersionOf(Path.Combine(output, "Microsoft.AspNetCore.SignalR.Client.Core.dll")));
        await AssertRenewedAndIdentifiedAsync("built", "passed");
    }

    private static string VersionOf(string assembly) => FileVersionInfo.GetVersionInfo(assembly).ProductVersion!.Split('+')[0];

    /// <returns>The folder that contains the program.</returns>
    private static async Task<string> BuildProgramAsync(TestFolder folder, string version)
    {
        // A copy, so that the build does not take the client's dependencies from the folder of the tests.
        const string Client = "PresenceTracker.SignalR.Client.dll";
        File.Copy(typeof(PresenceHubClient).Assembly.Location, Path.Combine(folder.FullName, Client));
        folder.Write("Contract.cs", Repository.Read("PresenceTracker.Tests/Clients/Compatibility/SignalRContractProgram.cs"));
        folder.Write("Program.cs", $"await {typeof(SignalRContractProgram).FullName}.RunAsync(args[0]);");
        var project = folder.Write(
            "Contract.csproj",
            $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net10.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
                <NuGetAudit>false</NuGetAudit>
              </PropertyGroup>
              <ItemGroup>
                <Using Include="Microsoft.AspNetCore.SignalR.Client" />
                <Reference Include="{Client}" />
                <PackageReference Include="Microsoft.AspNetCore.SignalR.Client" Version="{version}" />
              </ItemGroup>
            </Project>
            """
        );
        var output = Path.Combine(folder.FullName, "out");
        await ConsoleProcess.ExecuteAsync("dotnet", "build", project, "-o", output, "--disable-build-servers", "-v", "q");
        return output;
    }
}
