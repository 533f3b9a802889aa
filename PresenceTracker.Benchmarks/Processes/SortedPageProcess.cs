using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Benchmarks.Hubs;
using PresenceTracker.Owners;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>A child process that renames members of a topic while a sorted page is open, with this library or an archived one.</summary>
internal sealed class SortedPageProcess : IDisposable
{
    public const string Name = "sorted-page";
    public const int Keys = 100_000;
    public const int ChangesPerBatch = 10;
    public const int ChangesPerRound = 5_000;

    private const string Topic = "room";

    private readonly Process _process;

    public SortedPageProcess(string version)
    {
        var start = DotnetCommand.Of([typeof(SortedPageProcess).Assembly.Location, Name, version], core: null);
        start.Environment[DotnetCommand.InvariantGlobalization] = start.Environment[DotnetCommand.SpinLimit] = "0";
        start.Environment["DOTNET_TieredPGO"] = start.Environment["DOTNET_TC_CallCountingDelayMs"] = "0";
        start.Environment["DOTNET_GCGen0MaxBudget"] = "0x1000000";
        _process = Process.Start(start)!;
    }

    /// <summary>Prints the page's memory per key, and then the CPU time per change of one round for each line of input.</summary>
    public static async Task ServeAsync()
    {
        await using var app = await FirstPageProgram.StartNodeAsync();
        var (tracker, owner) = (app.Services.GetRequiredService<Tracker>(), Owner.Connection(Topic));
        await NamedMembers.TrackAsync(tracker, Topic, Keys);
        var heap = Heap.Bytes();
        await using var page = await tracker.SubscribeViewAsync(ViewQuery.ForPage(Topic, offset: 0, limit: 50, sortBy: "name"));
        Print((Heap.Bytes() - heap) / (double)Keys);

        await using var diffs = page.Diffs().GetAsyncEnumerator();
        var (random, batch) = (new Random(3), 0);
        var metas = NamedMembers.Names().Take(Keys).Select(NamedMembers.MetaOf).ToArray();
        while (await Console.In.ReadLineAsync() is not null)
        {
            var before = Environment.CpuUsage.TotalTime;
            for (var changes = 0; changes < ChangesPerRound; changes += ChangesPerBatch)
            {
                // The marker sorts first. Waiting for it makes both versions apply the same batches.
                var marker = new TrackRequest(Topic, "marker", owner, NamedMembers.MetaOf($"{batch++}"));
                var keys = Enumerable.Range(1, ChangesPerBatch - 1).Select(_ => ClientPlans.MemberKey(random.Next(Keys))).Distinct();
                await tracker.TrackOrUpdateManyAsync([
                    marker,
                    .. keys.Select(key => new TrackRequest(Topic, key, owner, metas[random.Next(Keys)])),
                ]);
                while (await diffs.MoveNextAsync() && !diffs.Current.Changed.Contains("marker")) { }
            }

            Print((Environment.CpuUsage.TotalTime - before).TotalMicroseconds / ChangesPerRound);
        }

        static void Print(double value) => Console.WriteLine(value.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Call it once, before the first round.</summary>
    public Task<double> ReadBytesPerKeyAsync() => ReadAsync();

    /// <returns>The CPU time per change, in microseconds.</returns>
    public async Task<double> RunRoundAsync()
    {
        await _process.StandardInput.WriteLineAsync();
        return await ReadAsync();
    }

    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }

    private async Task<double> ReadAsync() =>
        double.Parse(
            await _process.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("A child process has exited."),
            CultureInfo.InvariantCulture
        );
}
