using System.Diagnostics;
using System.Security.Cryptography;

namespace TeamChat;

/// <summary>Two nodes that share a temporary database and a random signing key. Disposing it kills them and deletes the database.</summary>
internal sealed class LocalCluster : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("team-chat-");

    /// <param name="firstPort">The first of four ports: two for HTTP, and two for the traffic between the nodes.</param>
    /// <param name="arguments">Additional command-line arguments for both nodes.</param>
    public LocalCluster(int firstPort, string[] arguments)
    {
        string[] shared =
        [
            // Both nodes are seeds, so that either can rejoin after a restart.
            $"--Presence:Seeds:0=127.0.0.1:{firstPort + 2}",
            $"--Presence:Seeds:1=127.0.0.1:{firstPort + 3}",
            $"--Database={Path.Combine(_folder.FullName, "chat.db")}",
            $"--SigningKey={RandomNumberGenerator.GetHexString(64)}",
            .. arguments,
        ];
        Nodes =
        [
            new("1", httpPort: firstPort, nodePort: firstPort + 2, shared),
            new("2", httpPort: firstPort + 1, nodePort: firstPort + 3, shared),
        ];
    }

    public IReadOnlyList<NodeProcess> Nodes { get; }

    public void Dispose()
    {
        foreach (var node in Nodes)
            node.Kill();
        _folder.Delete(recursive: true);
    }
}

/// <summary>The server as a child process that can be killed and started again.</summary>
internal sealed class NodeProcess(string name, int httpPort, int nodePort, string[] arguments)
{
    private Process? _process;

    public string Name => name;

    public string Url => $"http://127.0.0.1:{httpPort}";

    public bool IsRunning => _process is { HasExited: false };

    public void Start()
    {
        var server = Path.Combine(AppContext.BaseDirectory, "Server.dll");
        _process?.Dispose();
        _process = Process.Start("dotnet", [server, .. arguments, $"--urls={Url}", $"--Presence:NodePort={nodePort}"]);
    }

    /// <summary>Ends the process without a graceful shutdown, like a crash.</summary>
    public void Kill()
    {
        _process?.Kill();
        _process?.WaitForExit();
    }
}
