namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>
/// A test in a real browser. If Chromium is missing, the test is skipped with installation instructions. In CI it fails instead,
/// because a skipped test would go unnoticed.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute()
    {
        if (!File.Exists(Chromium.Path) && !ContinuousIntegration.IsOn)
        {
            Skip =
                $"There is no {Chromium.Path}. Install it (Debian: apt-get install chromium), or set its path in {Chromium.PathVariable}.";
        }
    }
}

/// <summary>A browser test that also needs npm, to install a client library.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserAndNpmFactAttribute : BrowserFactAttribute
{
    public BrowserAndNpmFactAttribute() => Skip ??= new NodeFactAttribute().Skip;
}

/// <summary>Like <see cref="BrowserFactAttribute"/>, for a theory and any browser.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserTheoryAttribute : TheoryAttribute
{
    /// <param name="driver">The path of the browser's driver; null for Chromium.</param>
    public BrowserTheoryAttribute(string? driver = null)
    {
        if (!File.Exists(Path.Combine(Repository.Root, driver ??= Chromium.Path)) && !ContinuousIntegration.IsOn)
            Skip = $"There is no {driver}. Run .ci/long Browser to install it.";
    }
}
