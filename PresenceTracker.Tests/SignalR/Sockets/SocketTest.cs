namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>A base class that gives each test its own topic on the shared Host, and builds Phoenix frames for it.</summary>
/// <param name="prefix">The prefix of the topic's name.</param>
public abstract class SocketTest(SharedHost shared, string prefix = "")
{
    private protected const string TooLong = "The frame exceeds the limit of 65536 bytes.";

    private protected string Topic { get; } = prefix + shared.NewTopic();

    private protected HostNode Node => shared.Node;

    private protected Task<SocketClient> ConnectAsync() => SocketClient.ConnectAsync(Node.Url);

    private protected Task JoinAsync(SocketClient client, string joinRef, string key, string meta, string state) =>
        client.SendAndExpectAsync(
            Frame(joinRef, joinRef, "phx_join", $$"""{"key":"{{key}}","meta":{{meta}}}"""),
            Ok(joinRef, joinRef),
            Frame(joinRef, null, "presence_state", state)
        );

    private protected string Frame(string? joinRef, string? @ref, string name, string payload) =>
        $"[{Quoted(joinRef)},{Quoted(@ref)},\"{Topic}\",\"{name}\",{payload}]";

    private protected string Ok(string joinRef, string @ref, string members = "") =>
        Frame(joinRef, @ref, "phx_reply", $$$"""{"status":"ok","response":{{{{members}}}}}""");

    private protected string Error(string joinRef, string @ref, string reason, string code = "Forbidden") =>
        Frame(joinRef, @ref, "phx_reply", $$$"""{"status":"error","response":{"reason":"{{{reason}}}","code":"{{{code}}}"}}""");

    private protected string Diff(string joins, string leaves, string joinRef = "1") =>
        Frame(joinRef, null, "presence_diff", $$"""{"joins":{{joins}},"leaves":{{leaves}}}""");

    private protected static string Quoted(string? text) => text is null ? "null" : $"\"{text}\"";
}
