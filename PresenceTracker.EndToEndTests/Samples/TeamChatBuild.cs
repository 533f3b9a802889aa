using PresenceTracker.EndToEndTests.Packages;

namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>Tests that share one build of the TeamChat sample.</summary>
[CollectionDefinition(Name)]
public sealed class TeamChatCollection : ICollectionFixture<TeamChatBuild>
{
    public const string Name = "TeamChat";
}

/// <summary>The TeamChat sample, built from the packages outside the repository.</summary>
public sealed class TeamChatBuild : IAsyncLifetime, IDisposable
{
    internal static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly PackageFolder _packages = new();
    private readonly TestFolder _folder = new();
    private UserPrograms _programs = null!;

    public async Task InitializeAsync()
    {
        _programs = await UserPrograms.WithPackagesAsync(_folder.FullName, await _packages.PackedAsync());
        await _programs.AddTeamChatAsync();
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _folder.Dispose();
        _packages.Dispose();
    }

    internal ConsoleProcess StartLauncher(params string[] arguments) => _programs.Start("Launcher", arguments);
}
