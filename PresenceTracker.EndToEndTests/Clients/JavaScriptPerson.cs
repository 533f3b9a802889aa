namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>A user of the JavaScript client, in a Node.js process that runs <c>clients/js/test/support/person.js</c>.</summary>
internal sealed class JavaScriptPerson : ChildProcess
{
    private JavaScriptPerson(string name, HostProcess host, string room)
        : base(name, "node", [JavaScriptClient.SupportFile("person.js"), host.Url.ToString(), room]) { }

    /// <summary>Starts the process and connects it.</summary>
    public static Task<JavaScriptPerson> StartAsync(string name, HostProcess host, string room) =>
        new JavaScriptPerson(name, host, room).StartedAsync(person => person.InvokeAsync("start"));

    public Task JoinAsync(string key, string status) =>
        InvokeAsync(
            "join",
            new()
            {
                ["key"] = key,
                ["meta"] = new JsonObject { ["status"] = status },
            }
        );

    /// <param name="whilePending">Runs after the command is sent. The timeout for the reply starts when it has completed.</param>
    public Task UpdateAsync(string status, Func<Task>? whilePending = null) =>
        InvokeAsync("update", new() { ["meta"] = new JsonObject { ["status"] = status } }, whilePending);

    public Task LeaveAsync() => InvokeAsync("leave");

    /// <summary>Returns the client's list of the room.</summary>
    public async Task<JsonObject> StateAsync() => (await InvokeAsync("state"))!.AsObject();

    /// <summary>Returns the events that the callbacks have received since the previous call.</summary>
    public async Task<List<string>> EventsAsync() => [.. (await InvokeAsync("events"))!.AsArray().Select(line => line!.GetValue<string>())];

    /// <returns>The error that the command was rejected with.</returns>
    public static async Task<string> RejectedAsync(Task command) =>
        (await Assert.ThrowsAsync<InvalidOperationException>(() => command)).Message;

    /// <exception cref="InvalidOperationException">The command was rejected.</exception>
    private async Task<JsonNode?> InvokeAsync(string command, JsonObject? parameters = null, Func<Task>? whilePending = null)
    {
        var line = parameters ?? [];
        line["command"] = command;
        await Process.StandardInput.WriteLineAsync(line.ToJsonString());
        await (whilePending?.Invoke() ?? Task.CompletedTask);
        var answer = await Process.StandardOutput.ReadLineAsync().InTime() ?? throw new EndOfStreamException($"{Name} has ended:\n{Log}");
        var outcome = JsonNode.Parse(answer)!;
        return outcome["error"] is { } error ? throw new InvalidOperationException($"{Name}: {command}: {error}") : outcome["value"];
    }
}
