using System.Runtime.InteropServices;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Imitates a container's CPU limit on Linux: in each 100 ms, a process is stopped once it has used its share.</summary>
internal static class CpuQuota
{
    private const int SignalContinue = 18;
    private const int SignalStop = 19;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(3);

    /// <summary>Limits the process until it has ended.</summary>
    public static void Apply(int processId, double cpus)
    {
        if (GetCpuClock(processId, out var clock) != 0)
            throw new InvalidOperationException($"Failed to read the CPU time of process {processId}.");
        new Thread(() => Run(processId, clock, Period * cpus)) { IsBackground = true }.Start();
    }

    private static void Run(int processId, int clock, TimeSpan share)
    {
        var (allowed, isStopped) = (UsedTime(clock), false);
        while (UsedTime(clock) is { } atStart)
        {
            // An overrun is repaid, and unused time is lost.
            allowed = (atStart < allowed ? atStart : allowed) + share;
            for (var period = Stopwatch.StartNew(); period.Elapsed < Period && UsedTime(clock) is { } used; Thread.Sleep(PollInterval))
            {
                if (isStopped != (used >= allowed) && Signal(processId, isStopped ? SignalContinue : SignalStop) == 0)
                    isStopped = !isStopped;
            }
        }
    }

    // Process.TotalProcessorTime counts in steps of 10 ms, which is almost half of a small share.
    private static TimeSpan? UsedTime(int clock) =>
        ReadClock(clock, out var time) == 0 ? TimeSpan.FromSeconds(time.Seconds + (time.Nanoseconds / 1e9)) : null;

    [DllImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static extern int GetCpuClock(int processId, out int clock);

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int ReadClock(int clock, out ClockTime time);

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Signal(int processId, int signal);

    private readonly record struct ClockTime(long Seconds, long Nanoseconds);
}
