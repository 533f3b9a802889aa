namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>The client in <c>clients/js</c>: its package, and Node.js users on real Hosts.</summary>
public sealed class JavaScriptClientTests
{
    private const string Room = "room:js";

    [NodeFact]
    public async Task Clients_on_two_Hosts_match_the_Hosts_at_each_step_and_after_one_Host_is_killed()
    {
        await JavaScriptClient.BuiltAsync();
        await using var cluster = await HostCluster.StartAsync(2);
        await using var ann = await JavaScriptPerson.StartAsync("ann", cluster.Hosts[0], Room);
        await using var bob = await JavaScriptPerson.StartAsync("bob", cluster.Hosts[1], Room);
        await using var other = await JavaScriptPerson.StartAsync("ann's other device", cluster.Hosts[1], Room);

        await ann.JoinAsync("ann", "online");
        await bob.JoinAsync("constructor", "online");
        await ListsEqualAsync(cluster, ["ann online", "constructor online"], ann, bob);
        Assert.Equal(["ann joins", "constructor joins"], (await ann.EventsAsync()).Order(StringComparer.Ordinal));
        await bob.EventsAsync();

        await ann.UpdateAsync("busy");
        await ListsEqualAsync(cluster, ["ann busy", "constructor online"], ann, bob);
        Assert.Equal(["ann was online and is busy"], await bob.EventsAsync());

        await other.JoinAsync("ann", "away");
        await ListsEqualAsync(cluster, ["ann away", "ann busy", "constructor online"], ann, bob, other);
        await other.LeaveAsync();
        await ListsEqualAsync(cluster, ["ann busy", "constructor online"], ann, bob);
        Assert.Equal(["ann joins once more", "ann leaves on one device"], await bob.EventsAsync());
        Assert.Empty(await other.StateAsync());

        await ann.EventsAsync();
        var killed = cluster.Hosts[0];
        await killed.KillAsync();
        await ann.UpdateAsync("back", whilePending: async () =>
        {
            await cluster.RestartAsync(killed);
            await cluster.ReadyAsync();
        });
        await ListsEqualAsync(cluster, ["ann back", "constructor online"], ann, bob);

        // Ann receives no event about Bob, whose presence did not change.
        Assert.Equal(["disconnected", "connected", "ann joins once more", "ann leaves on one device"], await ann.EventsAsync());
        Assert.DoesNotContain(await bob.EventsAsync(), line => line.StartsWith("constructor", StringComparison.Ordinal));

        await ann.LeaveAsync();
        await ListsEqualAsync(cluster, ["constructor online"], bob);
    }

    [NodeFact]
    public async Task A_rejected_call_reports_the_reason_and_changes_nothing()
    {
        await JavaScriptClient.BuiltAsync();
        await using var cluster = await HostCluster.StartAsync(1);
        await using var ann = await JavaScriptPerson.StartAsync("ann", cluster.Hosts[0], Room);

        Assert.Contains(
            "RefusedError: Invalid key: 300",
            await JavaScriptPerson.RejectedAsync(ann.JoinAsync(new('x', 300), "online")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "RefusedError: Invalid key: __proto__",
            await JavaScriptPerson.RejectedAsync(ann.JoinAsync("__proto__", "online")),
            StringComparison.Ordinal
        );
        await ann.JoinAsync("ann", "online");
        Assert.Contains(
            "RefusedError: Limit exceeded for meta: ",
            await JavaScriptPerson.RejectedAsync(ann.UpdateAsync(new('x', 5000))),
            StringComparison.Ordinal
        );
        await ListsEqualAsync(cluster, ["ann online"], ann);
    }

    [NodeFact]
    public async Task A_TypeScript_program_runs_with_the_packed_package_and_its_types_reject_misuse()
    {
        await JavaScriptClient.BuiltAsync();
        using var program = await JavaScriptProgram.WithPackageAsync("consumer.ts");

        Assert.Equal(
            ["LICENSE", "README.md", "custom-elements.json", "dist", "package.json", "vscode.html-custom-data.json"],
            Directory.EnumerateFileSystemEntries(program.Package).Select(Path.GetFileName).Order(StringComparer.Ordinal)
        );
        await program.CompileAsync();
        Assert.Equal("""{"topic":"room:1","names":[],"diff":{"joins":{},"leaves":{}},"untyped":[]}""", (await program.RunAsync()).Trim());
    }

    /// <summary>The build is committed, so that installing it needs no compiler.</summary>
    [Fact]
    public async Task Npm_installs_the_client_from_the_Git_URL()
    {
        using var folder = new TestFolder();
        await ConsoleProcess.ExecuteAsync(
            "npm",
            "--prefix",
            folder.FullName,
            "install",
            "--no-audit",
            "--no-fund",
            "--legacy-peer-deps",
            $"git+file://{Repository.Root}"
        );
        var package = Path.Combine(folder.FullName, "node_modules", "presence-tracker-client");
        var exports = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(package, "package.json")))!["exports"]!.AsObject();
        var targets = exports.SelectMany(entry => entry.Value is JsonObject files ? files.Select(file => file.Value) : [entry.Value]);
        Assert.All(targets, target => Assert.True(File.Exists(Path.Combine(package, (string)target!)), $"{target} is installed."));
        await ConsoleProcess.ExecuteAsync(
            "node",
            folder.Write(
                "program.mjs",
                """
                import { Presence, PresenceClient } from "presence-tracker-client";
                import "presence-tracker-client/elements";
                const hub = { on() {}, onclose() {}, onreconnecting() {}, onreconnected() {} };
                if (new Presence(new PresenceClient(hub), "room:1").topic !== "room:1") process.exit(1);
                """
            )
        );
    }

    [NodeFact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task The_committed_copy_in_wwwroot_matches_the_current_build()
    {
        await JavaScriptClient.BuiltAsync();
        using var fresh = new TestFolder();
        await ConsoleProcess.ExecuteAsync("node", Path.Combine(JavaScriptClient.Folder, "bundle.js"), fresh.FullName);

        foreach (var folder in (string[])["PresenceTracker.SignalR/wwwroot", "clients/js-types"])
        {
            Assert.Equal(ScriptsIn(Path.Combine(fresh.FullName, folder)), ScriptsIn(Path.Combine(Repository.Root, folder)));
        }

        static SortedDictionary<string, string> ScriptsIn(string folder) =>
            new(
                Directory
                    .EnumerateFiles(folder, "*.?s", SearchOption.AllDirectories)
                    .ToDictionary(file => Path.GetRelativePath(folder, file), File.ReadAllText),
                StringComparer.Ordinal
            );
    }

    /// <summary>Waits until every Host and every client has the expected list, with the same refs.</summary>
    private static Task ListsEqualAsync(HostCluster cluster, string[] expected, params JavaScriptPerson[] people) =>
        TopicLists.EqualAsync(
            cluster,
            Room,
            expected,
            people.Select(person => (person.Name, new Func<Task<JsonObject>>(person.StateAsync)))
        );
}
