namespace Demo;

/// <summary>The server that a demo starts, and what it prints when all nodes are ready.</summary>
/// <param name="Project">The server's folder, relative to the repository.</param>
/// <param name="HttpPort">The default port of the first node. The others follow it, as with <paramref name="NodePort"/>.</param>
internal sealed record Scenario(
    string Project,
    int NodeCount,
    int HttpPort,
    int NodePort,
    string ReadyPath,
    string[] Arguments,
    Func<IReadOnlyList<Node>, string> Instructions
)
{
    public static Scenario ThreeNodes { get; } =
        new(
            "PresenceTracker.Host",
            NodeCount: 3,
            HttpPort: 5000,
            NodePort: 4053,
            "/health/ready",
            ["--config", "config/demo.conf", "--store", "none"],
            ForThreeNodes
        );

    public static Scenario Chat { get; } =
        new("samples/ChatServer", NodeCount: 2, HttpPort: 5100, NodePort: 4063, "/health/ready", [], ForChat);

    // In Windows PowerShell 5.1, curl is another command.
    private static string Curl => OperatingSystem.IsWindows() ? "curl.exe" : "curl";

    // The shells of Windows disagree on how to quote JSON, so there the request has no meta.
    private static string PutRequest(string url) =>
        OperatingSystem.IsWindows() ? $"-X PUT \"{url}\"" : $$"""-X PUT -d '{"device":"phone"}' '{{url}}'""";

    private static string Kill(Node node) => $"{(OperatingSystem.IsWindows() ? "taskkill /F /PID" : "kill -9")} {node.Process.Id}";

    private static string ForThreeNodes(IReadOnlyList<Node> nodes) =>
        $"""
            Three nodes are ready. Open their pages, and join the room on one of them:
              {nodes[0].Url}/?room=lobby
              {nodes[1].Url}/?room=lobby
              {nodes[2].Url}/?room=lobby
            Or watch the room from a terminal:
              {Curl} -N {nodes[0].Url}/api/topics/lobby/events
            Add a user through another node. She leaves after 30 seconds unless you repeat the request:
              {Curl} {PutRequest($"{nodes[1].Url}/api/topics/lobby/presences/alice?lease=30s")}
            Show the cluster as the third node sees it:
              {Curl} {nodes[2].Url}/api/nodes
            Kill the second node ({Kill(nodes[1])}) and watch the others react. Press Ctrl+C to stop the demo.
            """;

    private static string ForChat(IReadOnlyList<Node> nodes) =>
        $"""
            A chat on two servers is ready. Open both pages, join with two different names, and send a message:
              {nodes[0].Url}/
              {nodes[1].Url}/
            Messages and typing indicators cross between the servers. Now kill the second server:
              {Kill(nodes[1])}
            After about 8 seconds, the first server shows that those users have left. Restart the second server, and its page rejoins:
              dotnet {string.Join(' ', nodes[1].Arguments.Select(argument => argument.Contains(',') ? $"\"{argument}\"" : argument))}
            Press Ctrl+C to stop the demo.
            """;
}
