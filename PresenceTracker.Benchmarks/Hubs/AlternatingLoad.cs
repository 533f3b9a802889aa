namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Loads one system at a time in short intervals, so that changes in the machine's speed affect all alike.</summary>
internal static class AlternatingLoad
{
    public const int IntervalSeconds = 3;
    public const int WarmUpIntervals = 2;
    public const int PgoWarmUpIntervals = 8;
    public const int MeasuredIntervals = 4;

    /// <summary>Connects the clients, and runs the load without measuring it.</summary>
    public static async Task WarmUpAsync(HubClientsProcess[] systems, int intervals = WarmUpIntervals)
    {
        foreach (var clients in systems)
            await clients.ConnectAsync();
        await MeasureAsync(systems, intervals);
    }

    /// <returns>One result for each system.</returns>
    public static async Task<LoadResult[]> MeasureAsync(HubClientsProcess[] systems, int intervals = MeasuredIntervals)
    {
        var cpuTimes = new TimeSpan[systems.Length];
        for (var interval = 0; interval < intervals; interval++)
        {
            foreach (var (index, clients) in systems.Index())
                cpuTimes[index] += await clients.MakeChangesUntilAsync(Task.Delay(TimeSpan.FromSeconds(IntervalSeconds)));
        }

        var reports = await Task.WhenAll(systems.Select(clients => clients.TakeReportAsync()));
        return [.. cpuTimes.Zip(reports, LoadResult.Of)];
    }
}

/// <summary>The CPU time that the servers used for a load, and what their clients received.</summary>
internal sealed record LoadResult(TimeSpan CpuTime, DeliveryReport Report)
{
    public double MicrosecondsPerDelivery => CpuTime.TotalMicroseconds / Report.Deliveries;

    public static LoadResult Of(TimeSpan cpuTime, DeliveryReport report) =>
        report.Dropped == 0
            ? new(cpuTime, report)
            : throw new InvalidOperationException($"A server dropped {report.Dropped} clients, which invalidates the comparison.");
}
