using PresenceTracker.EndToEndTests.Packages;

namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>The TeamChat sample is not in the solution, so this test compiles it. <see cref="TeamChatTests"/> runs it.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class TeamChatBuildTests(PackageFolder packages)
{
    [NodeFact]
    public async Task The_sample_builds_from_the_packages_and_its_output_has_the_page()
    {
        using var folder = new TestFolder();
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        await programs.AddTeamChatAsync();

        var page = Path.Combine(folder.FullName, "Launcher", "bin", "Debug", "net11.0", "wwwroot");
        var files = Directory.GetFiles(page).Select(file => Path.GetFileName(file)).ToHashSet();
        Assert.Superset(new HashSet<string> { "index.html", "main.css", "main.js" }, files);
    }
}
