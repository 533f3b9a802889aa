namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>The servers that <c>.ci/long Deployments</c> installs from conda-forge.</summary>
internal static class CondaServers
{
    public static string Folder { get; } = Path.Combine(Repository.Root, "artifacts", "servers", "bin");

    public static string PathOf(string program)
    {
        var path = Path.Combine(Folder, program);
        Assert.True(File.Exists(path), $"{path} is missing. Run .ci/long Deployments, which installs it.");
        return path;
    }
}
