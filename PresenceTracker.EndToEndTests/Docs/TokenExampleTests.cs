using PresenceTracker.Tests.Docs;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Docs;

public sealed class TokenExampleTests
{
    [ProgramFact("python3", "python3")]
    public async Task The_Host_accepts_the_token_of_each_example_in_the_guide()
    {
        const string Arguments = $"(\"{TestJwts.Secret}\", \"ann\")";
        await using var host = await HostNode.StartAsync("--jwt-secret", TestJwts.Secret);
        using var compiled = new CompiledProgram(
            ExampleIn("csharp")
                .Replace("static class", $"Console.WriteLine(PresenceTokens.Issue{Arguments});\nstatic class", StringComparison.Ordinal),
            CompilerInputs.WebUsings
        );
        await using var csharp = compiled.Start();

        string[] tokens =
        [
            await ConsoleProcess.ExecuteAsync("python3", "-c", $"{ExampleIn("python")}\nprint(issue_token{Arguments})"),
            await ConsoleProcess.ExecuteAsync(
                "node",
                "--input-type=module",
                "-e",
                $"{ExampleIn("js")}\nconsole.log(issueToken{Arguments});"
            ),
            await csharp.NextLineAsync(),
        ];

        foreach (var token in tokens)
        {
            Assert.Equal(0, (int)(await host.GetAsync($"/api/topics/room:1/count?access_token={token.Trim()}"))["keys"]!);
        }
    }

    private static string ExampleIn(string language) =>
        Example
            .All.First(example => example.Page.EndsWith("any-backend.md", StringComparison.Ordinal) && example.Language == language)
            .Text;
}
