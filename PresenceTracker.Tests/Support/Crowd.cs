namespace PresenceTracker.Tests.Support;

/// <summary>Runs an action for many clients, with limited concurrency.</summary>
internal static class Crowd
{
    // More concurrency would only queue for the CPU.
    private const int AtATimeMax = 32;

    public static Task EachAsync(int count, Func<int, Task> action) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = AtATimeMax }, async (n, _) => await action(n));
}
