namespace Demo;

/// <summary>What the demo prints when all nodes are ready.</summary>
internal static class Instructions
{
    // In Windows PowerShell 5.1, curl is another command.
    private static string Curl => OperatingSystem.IsWindows() ? "curl.exe" : "curl";

    // The shells of Windows disagree on how to quote JSON, so there the request has no meta.
    private static string PutRequest(string url) =>
        OperatingSystem.IsWindows() ? $"-X PUT \"{url}\"" : $$"""-X PUT -d '{"device":"phone"}' '{{url}}'""";

    private static string Kill(Node node) => $"{(OperatingSystem.IsWindows() ? "taskkill /F /PID" : "kill -9")} {node.Process.Id}";

    public static string For(IReadOnlyList<Node> nodes) =>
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
}
