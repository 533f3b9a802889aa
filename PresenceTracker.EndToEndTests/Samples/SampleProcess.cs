namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>Starts a sample as a child process.</summary>
internal static class SampleProcess
{
    public static ConsoleProcess Start(string sample, params string[] arguments) => new(AssemblyPathOf(sample), arguments);

    public static string AssemblyPathOf(string sample)
    {
        // The samples are built with the same configuration and framework as the tests.
        var output = Path.GetRelativePath(Path.Combine(Repository.Root, "PresenceTracker.EndToEndTests"), AppContext.BaseDirectory);
        return Path.Combine(Repository.Root, "samples", sample, output, $"{sample}.dll");
    }
}
