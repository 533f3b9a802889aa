namespace PresenceTracker.Benchmarks.Processes;

/// <summary>A server of SignalR or of WebSockets in a process of its own. It ends with this one.</summary>
internal sealed class HubProcess : IAsyncDisposable
{
    private readonly Process _process;

    private HubProcess(Process process, string url, string node)
    {
        _process = process;
        Url = new Uri(url);
        Node = node;
    }

    public Uri Url { get; }

    /// <summary>Its address in the cluster; empty if it is in none.</summary>
    public string Node { get; }

    public TimeSpan ProcessorTime => TimeOf(_process);

    /// <summary>What it takes of the machine's memory now.</summary>
    public long MemoryBytes
    {
        get
        {
            _process.Refresh();
            return _process.WorkingSet64;
        }
    }

    /// <param name="backplane">One of those that <see cref="HubProgram"/> names.</param>
    /// <param name="at">Where the backplane is.</param>
    public static Task<HubProcess> StartAsync(string backplane, string? at = null) =>
        // All is compiled in full before it first runs: else the compiler takes more processor time meanwhile than the messages.
        StartAsync([HubProgram.Name, backplane, .. at is null ? [] : new[] { at }], start =>
            start.Environment["DOTNET_TieredCompilation"] = "0"
        );

    /// <summary>A <see cref="PresenceHubProgram"/>.</summary>
    public static Task<HubProcess> StartPresenceHubAsync(string kind, string? at) =>
        StartAsync([PresenceHubProgram.Name, kind, .. at is null ? [] : new[] { at }], start =>
        {
            WarmUpQuickly(start);

            // With dynamic PGO, the JIT compiler would still be at work after the warm-up.
            start.Environment["DOTNET_TieredPGO"] = "0";
        });

    /// <summary>Bare WebSockets: <see cref="EdgeProgram"/>.</summary>
    public static Task<HubProcess> StartFloorAsync() => StartAsync([EdgeProgram.Name], WarmUpQuickly);

    /// <summary>Bare WebSockets on one CPU core, with .NET's default JIT settings.</summary>
    public static Task<HubProcess> StartUntunedFloorAsync(int core) => StartAsync([EdgeProgram.Name], DisableSpinning, core);

    /// <summary>The Host with its defaults.</summary>
    public static Task<HubProcess> StartHostAsync() => StartHostAsync([], core: null);

    /// <param name="seed">The node to join.</param>
    public static Task<HubProcess> StartHostAsync(string seed) => StartHostAsync(["--seeds", seed], core: null);

    /// <param name="core">The only CPU core to run on.</param>
    public static Task<HubProcess> StartHostAsync(int core) => StartHostAsync([], core);

    private static async Task<HubProcess> StartHostAsync(string[] arguments, int? core)
    {
        var start = DotnetCommand.Of(
            [await PublishedHost.ProgramAsync(), "--urls", "http://127.0.0.1:0", "--node-port", "0", .. arguments],
            core
        );

        // As in the Dockerfile.
        start.Environment["DOTNET_TC_DelaySingleProcMultiplier"] = "1";
        var process = Process.Start(start)!;
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.Split([" serves ", "; it is node ", " of cluster "], StringSplitOptions.None) is [_, var url, var node, _])
            {
                // A full pipe would block the Host's logger.
                _ = process.StandardOutput.BaseStream.CopyToAsync(Stream.Null);
                return new HubProcess(process, url + EdgeProgram.Path, node);
            }
        }

        throw new InvalidOperationException("The Host process has exited.");
    }

    public static TimeSpan TimeOf(Process process)
    {
        process.Refresh();
        return process.TotalProcessorTime;
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    // As in the Host. Spinning threads would count as CPU time.
    private static void DisableSpinning(ProcessStartInfo start) => start.Environment[DotnetCommand.SpinLimit] = "0";

    private static void WarmUpQuickly(ProcessStartInfo start)
    {
        DisableSpinning(start);
        start.Environment["DOTNET_TC_CallCountingDelayMs"] = "0";
    }

    private static async Task<HubProcess> StartAsync(string[] arguments, Action<ProcessStartInfo> change, int? core = null)
    {
        var start = DotnetCommand.Of([typeof(HubProcess).Assembly.Location, .. arguments], core);
        change(start);
        var process = Process.Start(start)!;
        var line = await process.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("A server process has exited.");
        var words = line.Split(' ');
        return new HubProcess(process, words[0], words[1]);
    }
}
