using System.Globalization;
using System.Text.Json;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>
/// Controls a node in a child process. Each request and response is one line of text. The child exits when this process does.
/// </summary>
internal sealed class NodeProcess : IAsyncDisposable
{
    private readonly Process _process;

    private NodeProcess(Process process, string address)
    {
        _process = process;
        Address = address;
    }

    public string Address { get; }

    /// <param name="seed">Null for a cluster of its own.</param>
    /// <param name="port">The node port; 0 for any.</param>
    /// <param name="isWatched">Whether the node samples its stalls for <see cref="TakeStallsAsync"/>, which costs CPU time.</param>
    /// <param name="hasGcBudgets">Whether to set the GC budgets that docs/operations/scaling.md recommends for large lists.</param>
    public static async Task<NodeProcess> StartAsync(string? seed = null, int port = 0, bool isWatched = false, bool hasGcBudgets = false)
    {
        var start = new ProcessStartInfo("dotnet") { RedirectStandardInput = true, RedirectStandardOutput = true };
        start.ArgumentList.Add(typeof(NodeProcess).Assembly.Location);
        start.ArgumentList.Add(NodeProgram.Name);
        start.ArgumentList.Add(port.ToString(CultureInfo.InvariantCulture));
        start.ArgumentList.Add(isWatched.ToString());
        if (seed is not null)
        {
            start.ArgumentList.Add(seed);
        }

        if (hasGcBudgets)
            start.Environment["DOTNET_GCGen0MaxBudget"] = start.Environment["DOTNET_GCGen1MaxBudget"] = "0x1000000";

        var process = Process.Start(start)!;
        return new NodeProcess(process, await ReadAsync(process));
    }

    /// <summary>Tracks the presences from <see cref="Scenarios.Presences.Make"/>, and then forces a garbage collection.</summary>
    public Task PreloadAsync(int count, int topics) => AskAsync($"preload {count} {topics}");

    /// <summary>Like <see cref="PreloadAsync"/>, for a range of the presences, and without a forced garbage collection.</summary>
    public Task TrackAsync(int first, int count, int topics) => AskAsync($"track {first} {count} {topics}");

    /// <summary>Completes when the node lists exactly this many presences.</summary>
    public Task WaitForCountAsync(int count) => AskAsync($"lists {count}");

    /// <summary>Subscribes to the messages of a range of topics.</summary>
    public Task SubscribeAsync(int first, int count) => AskAsync($"subscribe {first} {count}");

    /// <summary>Returns the process id in the node's incarnation.</summary>
    public async Task<ulong> ProcessIdAsync() => ulong.Parse(await AskAsync($"id"), CultureInfo.InvariantCulture);

    /// <summary>Returns the suspicions and pauses since the start, or since the last call.</summary>
    public async Task<StallReport> TakeStallsAsync() => JsonSerializer.Deserialize<StallReport>(await AskAsync($"stalls"))!;

    public long PeakMemoryBytes
    {
        get
        {
            _process.Refresh();
            return _process.PeakWorkingSet64;
        }
    }

    public TimeSpan CpuTime
    {
        get
        {
            _process.Refresh();
            return _process.TotalProcessorTime;
        }
    }

    /// <summary>Tracks timestamped presences, one at a time.</summary>
    public Task TrackTimestampedAsync(int count, TimeSpan pause) => AskAsync($"track-timestamped {count} {pause.Ticks}");

    /// <summary>Sends timestamped messages to an actor over plain Akka.Remote.</summary>
    public Task SendAsync(int count, TimeSpan pause, string path) => AskAsync($"send {count} {pause.Ticks} {path}");

    /// <summary>The current working set.</summary>
    public long MemoryBytes
    {
        get
        {
            _process.Refresh();
            return _process.WorkingSet64;
        }
    }

    /// <summary>Returns the size of the live heap after a full garbage collection.</summary>
    public async Task<double> HeapBytesAsync() => Number(await AskAsync($"heap"));

    /// <summary>Publishes large messages as fast as the other nodes accept them.</summary>
    /// <returns>The achieved rate, in messages per second.</returns>
    public async Task<double> FloodAsync(TimeSpan duration) => Number(await AskAsync($"flood {duration.Ticks}"));

    /// <summary>Publishes numbered messages during a flood of large ones.</summary>
    public Task PublishNumberedAsync(int count, TimeSpan pause) => AskAsync($"publish-numbered {count} {pause.Ticks}");

    /// <summary>Subscribes to the numbered messages and to the flood.</summary>
    public Task ListenAsync() => AskAsync($"listen");

    /// <returns>How many numbered messages were duplicated or out of order.</returns>
    public async Task<int> EndListeningAsync() => (int)Number(await AskAsync($"end-listen"));

    /// <param name="name">A signal name for <c>kill</c>, such as STOP.</param>
    public void Signal(string name)
    {
        using var kill = Process.Start("kill", [$"-{name}", $"{_process.Id}"]);
        kill.WaitForExit();
    }

    /// <summary>Starts tracking and untracking presences at the given rate.</summary>
    public Task ChurnAsync(int perSecond) => AskAsync($"churn {perSecond}");

    /// <returns>The achieved rate, in changes per second.</returns>
    public async Task<double> EndChurnAsync() => Number(await AskAsync($"end-churn"));

    /// <summary>Starts a <see cref="ShardProbe"/>.</summary>
    public Task ProbeAsync() => AskAsync($"probe");

    /// <returns>The longest time in ms that a shard took to answer.</returns>
    public async Task<double> EndProbeAsync() => Number(await AskAsync($"end-probe"));

    /// <summary>Kills the process without a graceful shutdown.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
    }

    private async Task<string> AskAsync(FormattableString request)
    {
        await _process.StandardInput.WriteLineAsync(FormattableString.Invariant(request));
        await _process.StandardInput.FlushAsync();
        return await ReadAsync(_process);
    }

    private static async Task<string> ReadAsync(Process process) =>
        await process.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("A node process has exited.");

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);
}
