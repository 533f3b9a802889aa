namespace PresenceTracker.EndToEndTests.Runtimes;

/// <summary>A fixture with a .NET root that has only the newest runtime, and no SDK. <c>.ci/install-runtime</c> builds it.</summary>
public sealed class NewestRuntime : IAsyncLifetime
{
    internal string Root { get; } = Path.Combine(Repository.Root, "artifacts", "newest-runtime");

    internal string Dotnet => Path.Combine(Root, "dotnet");

    internal string Version => Path.GetFileName(Directory.GetDirectories(Path.Combine(Root, "shared", "Microsoft.NETCore.App")).Single());

    public Task InitializeAsync() => ConsoleProcess.ExecuteAsync(Path.Combine(Repository.Root, ".ci", "install-runtime"));

    public Task DisposeAsync() => Task.CompletedTask;
}
