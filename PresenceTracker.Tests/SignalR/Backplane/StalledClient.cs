namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>A group member that reads only when the test asks it to.</summary>
internal sealed class StalledClient(RawHubSocket socket, string id) : IDisposable
{
    public string Id => id;

    /// <param name="witness">A client that confirms the join, because this one reads no results.</param>
    public static async Task<StalledClient> JoinAsync(HubServer server, string group, EchoClient witness)
    {
        var socket = await RawHubSocket.ConnectAsync(new Uri(server.Url, EchoHub.Path));
        await socket.InvokeAsync("Join", group);
        await socket.InvokeAsync("SendOwnId", witness.Id);
        return new StalledClient(socket, await witness.NextAsync());
    }

    /// <summary>Returns the next text, or the server's close message as JSON.</summary>
    public async Task<string> ReadAsync()
    {
        while (true)
        {
            var record = await socket.ReadRecordAsync() ?? throw new EndOfStreamException("The server closed the socket without a reason.");
            var message = JsonNode.Parse(record)!;

            // In SignalR's protocol, type 1 is an invocation and type 7 is the close message.
            if ((int?)message["type"] == 1)
                return (string)message["arguments"]![0]!;
            if ((int?)message["type"] == 7)
                return record;
        }
    }

    public async Task<string> ReadInvocationIdAsync()
    {
        while (true)
        {
            if ((string?)JsonNode.Parse((await socket.ReadRecordAsync())!)!["invocationId"] is { } invocationId)
                return invocationId;
        }
    }

    public void Dispose() => socket.Dispose();
}
