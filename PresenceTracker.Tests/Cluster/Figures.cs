namespace PresenceTracker.Tests.Cluster;

/// <summary>Prints a test's measurements, so that even a passing run shows its margins.</summary>
internal static class Figures
{
    public static void Print(ITestOutputHelper output, string figure)
    {
        output.WriteLine($"[figure] {figure}");

        // Console output appears immediately, whereas test output appears with the result. Both need the detailed console logger.
        Console.WriteLine($"[figure] {figure}");
    }
}
