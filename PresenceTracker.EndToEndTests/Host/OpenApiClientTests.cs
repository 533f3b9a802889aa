using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Host;

public sealed class OpenApiClientTests
{
    [Fact]
    public async Task A_TypeScript_client_generated_from_the_OpenAPI_document_compiles_and_runs()
    {
        await ThirdPartyClients.InstalledAsync();
        await using var node = await HostNode.StartAsync("--api-key", "the-key");
        using var folder = new TestFolder();
        var document = await node.GetAsync("/openapi/v1.json");

        await RunAsync(
            "node_modules/openapi-typescript/bin/cli.js",
            folder.Write("api.json", $"{document}"),
            "-o",
            PathOf("generated/api.d.ts")
        );
        await RunAsync("node_modules/typescript/bin/tsc", "--project", PathOf("tsconfig.json"));
        var printed = await RunAsync("generated/openapi-client.js", node.Url.GetLeftPart(UriPartial.Authority), "the-key");

        Assert.Equal("device phone, tracked 2, users 3, ended 1, error Banned, ready", printed.Trim());
        Assert.Equal("bearer", (string?)document["components"]!["securitySchemes"]!["bearer"]!["scheme"]);
        Assert.Equal("""[{"bearer":[]}]""", document["paths"]!["/api/bans"]!["put"]!["security"]!.ToJsonString());
        Assert.Null(document["paths"]!["/health/ready"]!["get"]!["security"]);
    }

    private static string PathOf(string file) => Path.Combine(ThirdPartyClients.Folder, file);

    private static Task<string> RunAsync(string script, params string[] arguments) =>
        ConsoleProcess.ExecuteAsync("node", [PathOf(script), .. arguments]);
}
