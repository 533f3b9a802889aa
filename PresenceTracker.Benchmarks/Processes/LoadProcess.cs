using System.Text.Json;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>
/// A load generator in a child process, which gives it its own file descriptors and runtime settings. Each request and each response is
/// one line.
/// </summary>
internal abstract class LoadProcess(ProcessStartInfo start) : IAsyncDisposable
{
    // Background compilation or a garbage collection in the clients would be measured as latency of the server.
    public static readonly IReadOnlyDictionary<string, string> RuntimeSettings = new Dictionary<string, string>
    {
        ["DOTNET_TieredCompilation"] = "0",
        ["DOTNET_gcServer"] = "0",
        ["DOTNET_GCgen0size"] = "0x20000000",
        [DotnetCommand.SpinLimit] = "0",
    };

    private readonly Process _process = Process.Start(start)!;

    public async ValueTask DisposeAsync()
    {
        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    /// <param name="core">The only CPU core to run on; null for all.</param>
    protected static ProcessStartInfo Command(string[] arguments, int? core)
    {
        var command = DotnetCommand.Of([typeof(LoadProcess).Assembly.Location, .. arguments], core);
        foreach (var (variable, value) in RuntimeSettings)
            command.Environment[variable] = value;
        return command;
    }

    protected Task WriteAsync(string request) => _process.StandardInput.WriteLineAsync(request);

    protected async Task<string> ReadAsync() =>
        await _process.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("The client process has exited.");

    protected async Task<T> AskAsync<T>(string request)
    {
        await WriteAsync(request);
        return JsonSerializer.Deserialize<T>(await ReadAsync())!;
    }
}
