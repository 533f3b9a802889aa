namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Runs concurrent callers, each of which awaits one call before it makes the next.</summary>
internal static class Callers
{
    /// <returns>The total rate, in calls per second.</returns>
    public static async Task<double> RunAsync<T>(int callers, IReadOnlyList<T> items, Func<T, ValueTask> call)
    {
        var next = -1;
        var clock = Stopwatch.StartNew();
        await Task.WhenAll(
            Enumerable
                .Range(0, callers)
                .Select(_ =>
                    Task.Run(async () =>
                    {
                        int index;
                        while ((index = Interlocked.Increment(ref next)) < items.Count)
                        {
                            await call(items[index]);
                        }
                    })
                )
        );
        return items.Count / clock.Elapsed.TotalSeconds;
    }

    /// <summary>Returns the median of several runs, after one warm-up run.</summary>
    public static async Task<double> MedianAsync(int runs, Func<Task<double>> run)
    {
        List<double> rates = [];
        for (var i = 0; i <= runs; i++)
        {
            GC.Collect();
            var rate = await run();
            if (i > 0)
            {
                rates.Add(rate);
            }
        }

        return rates.Order().ElementAt(rates.Count / 2);
    }
}
