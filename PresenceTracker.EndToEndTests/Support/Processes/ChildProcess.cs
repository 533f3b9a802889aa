using System.Runtime.InteropServices;

namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>
/// A child process that a test can pause, terminate and kill. It keeps the latest log lines. Thread-safe. Disposing it kills the process.
/// </summary>
internal class ChildProcess : IAsyncDisposable
{
    private const int LogLinesKept = 200;
    private const int SignalInterrupt = 2;
    private const int SignalContinue = 18;
    private const int SignalStop = 19;
    private const int SignalTerminate = 15;

    /// <summary>A process that starts in two seconds on an idle machine can take fifteen on a busy one.</summary>
    protected static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(60);

    private readonly ConcurrentQueue<string> _log = new();

    /// <param name="name">The prefix of each line in <see cref="Log"/>.</param>
    /// <param name="program">An executable, or a DLL to run on the same runtime as the tests.</param>
    public ChildProcess(
        string name,
        string program,
        IEnumerable<string> arguments,
        long? heapBytesMax = null,
        IReadOnlyDictionary<string, string>? variables = null
    )
    {
        Name = name;
        var isAssembly = Path.GetExtension(program) == ".dll";

        // A test run started in the background ignores SIGINT, and its children would inherit that and never see Ctrl+C.
        var start = new ProcessStartInfo("env", ["--default-signal=INT", isAssembly ? DotnetPath() : program])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment["STATE_DIRECTORY"] = TestProcess.NewStateFolder();
        if (heapBytesMax is { } limit)
            start.Environment["DOTNET_GCHeapHardLimit"] = $"0x{limit:x}";
        // Variables such as PRESENCE_LAW_CASES configure the tests. A Host would warn about them as unknown options.
        foreach (var variable in start.Environment.Keys.Where(key => key.StartsWith("PRESENCE_", StringComparison.Ordinal)).ToArray())
        {
            start.Environment.Remove(variable);
        }

        foreach (var (variable, value) in variables ?? ImmutableDictionary<string, string>.Empty)
            start.Environment[variable] = value;
        foreach (var argument in isAssembly ? arguments.Prepend(program) : arguments)
        {
            start.ArgumentList.Add(argument);
        }

        Process = Process.Start(start)!;
        Process.ErrorDataReceived += (_, line) => AppendLog(line.Data);
        Process.BeginErrorReadLine();
    }

    public string Name { get; }

    public int ProcessId => Process.Id;

    public bool HasExited => Process.HasExited;

    /// <summary>The latest lines from standard error and from <see cref="AppendLog"/>.</summary>
    public string Log => string.Join(Environment.NewLine, _log.Select(line => $"  {Name} | {line}"));

    protected IEnumerable<string> Lines => _log;

    protected Process Process { get; }

    /// <summary>Sends SIGKILL, and waits for the process to exit.</summary>
    public async Task KillAsync()
    {
        Process.Kill();
        await Process.WaitForExitAsync();
    }

    /// <summary>Sends SIGSTOP.</summary>
    public void Pause() => Signal(SignalStop);

    public void Resume() => Signal(SignalContinue);

    /// <summary>Sends SIGTERM.</summary>
    public void Terminate() => Signal(SignalTerminate);

    /// <summary>Sends SIGINT.</summary>
    public void Interrupt() => Signal(SignalInterrupt);

    /// <summary>Sends SIGINT to the process group, as Ctrl+C does. The process must be the group's leader.</summary>
    public void InterruptGroup() => Signal(-Process.Id, SignalInterrupt);

    /// <summary>Whether any process of the group is still running.</summary>
    public bool HasGroup() => Kill(-Process.Id, 0) == 0;

    /// <returns>The exit code.</returns>
    public virtual async Task<int> ExitedAsync()
    {
        await Process.WaitForExitAsync().WaitAsync(ExitTimeout);
        return Process.ExitCode;
    }

    /// <summary>Waits for the process to exit, and fails the test with its log if the exit code is not 0.</summary>
    public async Task AssertCleanExitAsync()
    {
        var exitCode = await ExitedAsync();
        Assert.True(exitCode == 0, $"{Name} has ended with exit code {exitCode}:{Environment.NewLine}{Log}");
    }

    /// <summary>How much memory the process occupies, as the operating system sees it.</summary>
    public long WorkingSetBytes()
    {
        Process.Refresh();
        return Process.WorkingSet64;
    }

    /// <summary>The total CPU time of the process.</summary>
    public TimeSpan ProcessorTime()
    {
        Process.Refresh();
        return Process.TotalProcessorTime;
    }

    public virtual async ValueTask DisposeAsync()
    {
        if (!Process.HasExited)
        {
            // A surviving child would keep the output open, and the wait below would never end.
            Process.Kill(entireProcessTree: true);
        }

        await Process.WaitForExitAsync();
        Process.Dispose();
    }

    protected void AppendLog(string? line)
    {
        if (line is null)
        {
            return;
        }

        _log.Enqueue(line);
        if (_log.Count > LogLinesKept)
        {
            _log.TryDequeue(out _);
        }
    }

    private void Signal(int signal) => Signal(Process.Id, signal);

    private static void Signal(int processId, int signal)
    {
        if (Kill(processId, signal) != 0)
        {
            throw new InvalidOperationException(
                $"signal {signal} did not reach process {processId}: {Marshal.GetLastPInvokeErrorMessage()}"
            );
        }
    }

    // Finds the dotnet executable of the runtime that runs the tests.
    private static string DotnetPath() =>
        Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", "..", "dotnet"));

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static extern int Kill(int processId, int signal);
}
