namespace PresenceTracker.EndToEndTests.Support;

/// <summary>
/// A test that needs an external program. If the program is not on the PATH, the test is skipped with installation instructions. In CI it
/// fails instead, because a skip would go unnoticed.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal class ProgramFactAttribute : FactAttribute
{
    /// <param name="program">The name of the executable.</param>
    /// <param name="package">The Debian package that contains it.</param>
    public ProgramFactAttribute(string program, string package)
    {
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        if (!ContinuousIntegration.IsOn && !folders.Any(folder => File.Exists(Path.Combine(folder, program))))
        {
            Skip = $"There is no {program} on the path. Install it (Debian: apt-get install {package}).";
        }
    }
}

/// <summary>A test that needs Node.js 26 or later, with npm.</summary>
internal sealed class NodeFactAttribute : ProgramFactAttribute
{
    public NodeFactAttribute()
        : base("npm", "nodejs npm") => Skip = Skip is null ? null : $"{Skip} It must be Node.js 26 or later.";
}

/// <summary>Detects CI, where a missing program fails a test instead of skipping it.</summary>
internal static class ContinuousIntegration
{
    public static bool IsOn { get; } = Environment.GetEnvironmentVariable("CI") is "true" or "1";
}
