namespace PresenceTracker.Benchmarks.Processes;

/// <summary>A SignalR or WebSocket server in a child process.</summary>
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

    /// <summary>The node's address, or empty if the server has no tracker.</summary>
    public string Node { get; }

    public TimeSpan ProcessorTime => TimeOf(_process);

    /// <summary>The current working set.</summary>
    public long MemoryBytes
    {
        get
        {
            _process.Refresh();
            return _process.WorkingSet64;
        }
    }

    /// <param name="backplane"><see cref="HubProgram.Ours"/> or <see cref="HubProgram.Redis"/>.</param>
    /// <param name="endpoint">The seed's address, or the Redis port.</param>
    public static Task<HubProcess> StartAsync(string backplane, string? endpoint = null) =>
        // Tiered compilation would use more CPU time during the measurement than the messages do.
        StartAsync([HubProgram.Name, backplane, .. endpoint is null ? [] : new[] { endpoint }], start =>
            start.Environment["DOTNET_TieredCompilation"] = "0"
        );

    /// <summary>Starts one of this assembly's server programs with settings that complete JIT compilation within seconds.</summary>
    /// <param name="limitsGen0">Whether to collect garbage after 16 MiB per heap, as the manual recommends.</param>
    /// <param name="usesPgo">Whether to keep .NET's dynamic PGO, with which the warm-up must last for about 20 s.</param>
    public static Task<HubProcess> StartWithShortWarmUpAsync(string[] arguments, bool limitsGen0 = false, bool usesPgo = false) =>
        StartAsync(arguments, start =>
        {
            WarmUpQuickly(start);
            start.Environment["DOTNET_TieredPGO"] = usesPgo ? "1" : "0";
            start.Environment[DotnetCommand.InvariantGlobalization] = "0";
            if (limitsGen0)
                start.Environment["DOTNET_GCGen0MaxBudget"] = "0x1000000";
        });

    /// <summary>Starts a server program with the settings that .NET derives from a container's limits, and then limits its CPU.</summary>
    /// <param name="precompiled">A ReadyToRun copy of this program, to run with the JIT settings of the Host's image; or null.</param>
    public static async Task<HubProcess> StartSmallAsync(string[] arguments, double cpus, long megabytes, string? precompiled)
    {
        var server = await StartAsync(arguments, start =>
        {
            ApplyContainerSettings(start, cpus, megabytes);
            if (precompiled is null)
                return;

            start.ArgumentList[0] = precompiled;
            CompileSooner(start);
        });
        CpuQuota.Apply(server._process.Id, cpus);
        return server;
    }

    /// <summary>Starts a server program as in a container with one CPU, with the JIT settings of the Host's image.</summary>
    public static Task<HubProcess> StartOnOneCpuAsync(string[] arguments, long megabytes) => StartAsync(arguments, start =>
        {
            ApplyContainerSettings(start, cpus: 1, megabytes);
            CompileSooner(start);
        });

    /// <summary>Bare WebSockets: <see cref="BaselineSocketProgram"/>.</summary>
    public static Task<HubProcess> StartBaselineAsync() => StartAsync([BaselineSocketProgram.Name], WarmUpQuickly);

    /// <summary>Bare WebSockets on one CPU core, with .NET's default JIT settings.</summary>
    public static Task<HubProcess> StartUntunedBaselineAsync(int core) => StartAsync([BaselineSocketProgram.Name], DisableSpinning, core);

    /// <summary>The Host with its defaults.</summary>
    public static Task<HubProcess> StartHostAsync() => StartHostAsync([], core: null);

    /// <param name="seed">The node to join.</param>
    public static Task<HubProcess> StartHostAsync(string seed) => StartHostAsync(["--seeds", seed], core: null);

    /// <param name="core">The only CPU core to run on.</param>
    public static Task<HubProcess> StartHostAsync(int core) => StartHostAsync([], core);

    public static async Task<HubProcess> StartHostAsync(string[] arguments, int? core) =>
        await StartHostAsync(await PublishedPrograms.HostAsync(), arguments, CompileSooner, core);

    /// <param name="host">The Host's DLL.</param>
    public static Task<HubProcess> StartHostWithShortWarmUpAsync(string host, string[] arguments) =>
        StartHostAsync(host, arguments, WarmUpQuickly, core: null);

    private static async Task<HubProcess> StartHostAsync(string host, string[] arguments, Action<ProcessStartInfo> configure, int? core)
    {
        string[] store = arguments.Contains("--store") ? [] : ["--store", "none"];
        var start = DotnetCommand.Of([host, "--urls", "http://127.0.0.1:0", "--node-port", "0", .. store, .. arguments], core);
        configure(start);
        var process = Process.Start(start)!;
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.Split([" serves ", "; it is node ", " of cluster "], StringSplitOptions.None) is [_, var url, var node, _])
            {
                _ = PrintWarningsAsync(process.StandardOutput);
                return new HubProcess(process, url + BaselineSocketProgram.Path, node);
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

    // Reads all of the log, because a full pipe would block the Host's logger.
    private static async Task PrintWarningsAsync(StreamReader log)
    {
        while (await log.ReadLineAsync() is { } line)
        {
            if (line.Contains("warn:", StringComparison.Ordinal) || line.Contains("fail:", StringComparison.Ordinal))
                await Console.Error.WriteLineAsync(line);
        }
    }

    private static void ApplyContainerSettings(ProcessStartInfo start, double cpus, long megabytes)
    {
        start.Environment["DOTNET_PROCESSOR_COUNT"] = $"{Math.Ceiling(cpus)}";
        start.Environment["DOTNET_GCTotalPhysicalMemory"] = $"{megabytes << 20:x}";
        start.Environment["DOTNET_GCHeapHardLimit"] = $"{(megabytes << 20) / 4 * 3:x}";
    }

    // As in the Dockerfile.
    private static void CompileSooner(ProcessStartInfo start)
    {
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment["DOTNET_TC_DelaySingleProcMultiplier"] = "1";
    }

    // As in the Host. Spinning threads would count as CPU time.
    private static void DisableSpinning(ProcessStartInfo start) => start.Environment[DotnetCommand.SpinLimit] = "0";

    private static void WarmUpQuickly(ProcessStartInfo start)
    {
        DisableSpinning(start);
        start.Environment["DOTNET_TC_CallCountingDelayMs"] = "0";
    }

    private static async Task<HubProcess> StartAsync(string[] arguments, Action<ProcessStartInfo> configure, int? core = null)
    {
        var start = DotnetCommand.Of([typeof(HubProcess).Assembly.Location, .. arguments], core);
        configure(start);
        var process = Process.Start(start)!;
        var line = await process.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("A server process has exited.");
        var words = line.Split(' ');
        return new HubProcess(process, words[0], words[1]);
    }
}
