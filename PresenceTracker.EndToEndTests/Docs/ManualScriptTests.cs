using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>Runs every JavaScript example in the manual with Node.js.</summary>
public sealed class ManualScriptTests : IDisposable
{
    private const string Server = "http://127.0.0.1:5000";
    private const string EndMarker = "[the end]";

    // Browser APIs that Node.js lacks. Relative URLs resolve against the test server.
    private const string BrowserShims = """
        import { createRequire } from "node:module";
        const EventSource = createRequire(createRequire(import.meta.url).resolve("@microsoft/signalr"))("eventsource");
        globalThis.EventSource = class extends EventSource { constructor(url) { super(`${new URL(url, process.env.SERVER)}`); } };
        globalThis.document = Object.assign(new EventTarget(), { hidden: false });
        """;

    // Prepended to each snippet. It provides a client that has not joined a room yet.
    private const string SnippetPrelude = """
        import { Presence, PresenceClient } from "presence-tracker-client";
        const client = PresenceClient.connect(`${process.env.SERVER}/hubs/presence`);
        const room = new Presence(client, "room:pieces");

        """;

    private readonly TestFolder _folder = new();

    [NodeFact]
    public async Task JavaScript_examples_run_and_print_the_documented_output()
    {
        await JavaScriptClient.BuiltAsync();
        await ThirdPartyClients.InstalledAsync();
        Link("@microsoft", JavaScriptClient.Folder, "node_modules", "@microsoft");
        Link("presence-tracker-client", JavaScriptClient.Folder);
        foreach (var package in new[] { "phoenix", "@supabase" })
        {
            Link(package, ThirdPartyClients.Folder, "node_modules", package);
        }

        _folder.Write("browser.mjs", BrowserShims);
        await using var host = await HostNode.StartAsync();
        var examples = Example.All.Where(example => example.Language == "js").ToList();
        Assert.NotEmpty(examples);
        foreach (var example in examples)
        {
            await RunAsync(example, $"{host.Url}".TrimEnd('/'));
        }
    }

    public void Dispose() => _folder.Dispose();

    private async Task RunAsync(Example example, string server)
    {
        var text = (example.IsProgram ? "" : SnippetPrelude) + example.Text + $"\nconsole.log(\"{EndMarker}\");\n";
        var file = _folder.Write(
            $"{Path.GetFileNameWithoutExtension(example.Page)}-{example.Line}.mjs",
            text.Replace(Server, server, StringComparison.Ordinal)
                .Replace(
                    Server.Replace("http", "ws", StringComparison.Ordinal),
                    server.Replace("http", "ws", StringComparison.Ordinal),
                    StringComparison.Ordinal
                )
        );
        await using var node = new ConsoleProcess(
            "env",
            $"SERVER={server}",
            "node",
            "--import",
            new Uri(Path.Combine(_folder.FullName, "browser.mjs")).AbsoluteUri,
            file
        );
        await node.PrintsAllAsync(example.Printed.Append(EndMarker).Select(Example.PatternOf));
    }

    private void Link(string package, params string[] target) =>
        Directory.CreateSymbolicLink(
            Path.Combine(Directory.CreateDirectory(Path.Combine(_folder.FullName, "node_modules")).FullName, package),
            Path.Combine(target)
        );
}
