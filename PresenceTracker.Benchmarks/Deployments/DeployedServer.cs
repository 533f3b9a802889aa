namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>A Host or an application in a child process. Its drain and its errors are reported on standard error.</summary>
internal sealed class DeployedServer : IDisposable
{
    private readonly Process _process;
    private TimeSpan _cpuTime;
    private readonly DirectoryInfo _stateFolder = Directory.CreateTempSubdirectory("presence-state-");

    public DeployedServer(string[] command, IEnumerable<DeployedServer> seeds)
    {
        var addresses = string.Join(',', seeds.Select(seed => $"127.0.0.1:{seed.NodePort}"));
        string[] seedArguments = addresses.Length == 0 ? [] : ["--seeds", addresses];
        var start = DotnetCommand.Of([.. command, "--urls", Url, "--node-port", $"{NodePort}", .. seedArguments], core: null);

        start.Environment["STATE_DIRECTORY"] = _stateFolder.FullName;

        // A server must warm up as in production, also when a test runs the benchmark.
        foreach (var variable in LoadProcess.RuntimeSettings.Keys.Append("DOTNET_TC_CallCountThreshold"))
            start.Environment.Remove(variable);
        if (command.Contains(DeployedApplication.Name))
            DeployedApplication.ApplyRuntimeSettings(start);
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is { } text && (text.Contains("Drain") || text.Contains("fail:") || text.Contains("warn:")))
                Console.Error.WriteLine($"...   {_process.Id}: {text}");
        };
        _process.BeginOutputReadLine();
    }

    public int Port { get; } = Ports.Free();

    public int NodePort { get; } = Ports.Free();

    public string Url => $"http://127.0.0.1:{Port}";

    public bool IsStopping { get; private set; }

    /// <summary>Returns the last known value if the process has exited.</summary>
    public TimeSpan SampleCpuTime()
    {
        try
        {
            return _cpuTime = HubProcess.TimeOf(_process);
        }
        catch (Exception exited) when (exited is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return _cpuTime;
        }
    }

    /// <summary>Sends SIGTERM, and waits for a clean exit.</summary>
    public async Task TerminateAsync()
    {
        IsStopping = true;
        using var signal = Process.Start("sh", ["-c", $"kill -TERM {_process.Id}"]);
        while (!_process.HasExited)
        {
            SampleCpuTime();
            await Task.Delay(50);
        }

        if (_process.ExitCode != 0)
            throw new InvalidOperationException($"A server exited with the code {_process.ExitCode}.");
    }

    public void Kill()
    {
        IsStopping = true;
        _process.Kill();
    }

    public void Dispose()
    {
        Kill();
        _process.WaitForExit();
        _process.Dispose();
        _stateFolder.Delete(recursive: true);
    }
}
