using System.Diagnostics;

namespace Demo;

/// <summary>Builds the standalone server, and runs three nodes as child processes. Disposing it kills them.</summary>
internal sealed class LocalCluster(int firstHttpPort, int firstNodePort) : IDisposable
{
    private const string Project = "PresenceTracker.Host";
    private const int NodeCount = 3;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    // This program runs in samples/Demo/bin/CONFIGURATION/FRAMEWORK.
    private static readonly string Repository = Path.GetFullPath("../../../../..", AppContext.BaseDirectory);

    private readonly List<Process> _processes = [];
    private readonly List<Node> _nodes = [];

    public IReadOnlyList<Node> Nodes => _nodes;

    public async Task BuildAsync(CancellationToken cancellationToken)
    {
        // Node reuse would leave MSBuild processes behind.
        var build = StartDotnet([
            "build",
            Project,
            "--nologo",
            "--verbosity",
            "quiet",
            "-property:UseSharedCompilation=false",
            "-nodeReuse:false",
        ]);
        await build.WaitForExitAsync(cancellationToken);
        if (build.ExitCode != 0)
            throw new DemoException($"Failed to build {Project}. See the errors above.");
    }

    /// <summary>Starts the nodes, and waits until all of them are ready.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        // Every node is a seed, so that any of them can be killed. A node ignores its own address in the list.
        var seeds = string.Join(',', Enumerable.Range(firstNodePort, NodeCount).Select(port => $"127.0.0.1:{port}"));
        for (var index = 0; index < NodeCount; index++)
        {
            var url = $"http://127.0.0.1:{firstHttpPort + index}";
            string[] addresses = ["--urls", url, "--node-port", $"{firstNodePort + index}", "--seeds", seeds];
            string[] settings = ["--config", "config/demo.conf", "--store", "none"];
            _nodes.Add(new Node(url, StartDotnet([$"{Project}/bin/Debug/net11.0/{Project}.dll", .. addresses, .. settings])));
        }

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(5) };
        var elapsed = Stopwatch.StartNew();
        foreach (var node in _nodes)
        {
            while (!await IsReadyAsync(http, node, cancellationToken))
            {
                await Task.Delay(PollInterval, cancellationToken);
                if (node.Process.HasExited || elapsed.Elapsed > StartTimeout)
                    throw new DemoException($"The node at {node.Url} did not start. See its log above.");
            }
        }
    }

    public void Dispose()
    {
        _processes.ForEach(process => process.Kill(entireProcessTree: true));
        foreach (var process in _processes)
        {
            process.WaitForExit();
            process.Dispose();
        }
    }

    private static async Task<bool> IsReadyAsync(HttpClient http, Node node, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await http.GetAsync($"{node.Url}/health/ready", cancellationToken);
            return response.IsSuccessStatusCode;
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException { InnerException: TimeoutException })
        {
            return false;
        }
    }

    private Process StartDotnet(string[] arguments)
    {
        _processes.Add(Process.Start(new ProcessStartInfo("dotnet", arguments) { WorkingDirectory = Repository })!);
        return _processes[^1];
    }
}

internal sealed record Node(string Url, Process Process);

/// <summary>The demo cannot continue. The message is intended for the user.</summary>
internal sealed class DemoException(string message) : Exception(message);
