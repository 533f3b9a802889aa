using PresenceTracker.Tests.Docs;
using Xunit.Sdk;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>Compiles and runs the manual's complete C# programs, and runs its curl commands.</summary>
public sealed class ManualTests
{
    private const string Server = "http://127.0.0.1:5000";

    private static IEnumerable<Example> CSharp => Example.All.Where(example => example is { Language: "csharp", IsProgram: true });

    public static TheoryData<string> Programs =>
        [.. CSharp.Where(example => !example.Text.Contains("<App>", StringComparison.Ordinal)).Select(example => $"{example}")];

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task Program_runs_and_prints_the_documented_output(string name)
    {
        var example = CSharp.Single(example => $"{example}" == name);
        if (example.Text.Contains("args[", StringComparison.Ordinal))
        {
            // Only compile a program that needs arguments. QuickStartTests runs it.
            new CompiledProgram(example.Text, CompilerInputs.WebUsings).Dispose();
            return;
        }

        await using var host = example.Text.Contains(Server, StringComparison.Ordinal) ? await HostNode.StartAsync() : null;
        var port = $"{FreePorts.Take()}";
        using var program = new CompiledProgram(OnFreePorts(example.Text), CompilerInputs.WebUsings);
        await using var process = program.Start(
            "--urls",
            "http://127.0.0.1:0",
            "--Presence:NodePort",
            "0",
            "--Logging:LogLevel:Microsoft.Hosting.Lifetime=Information"
        );

        await process.PrintsAllAsync(
            example.Printed.Count > 0 ? example.Printed.Select(line => Example.PatternOf(OnFreePorts(line))) : ["Application started"]
        );

        string OnFreePorts(string text) =>
            text.Replace(Server, $"{host?.Url}".TrimEnd('/'), StringComparison.Ordinal).Replace("4053", port, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("README.md")]
    [InlineData("docs/getting-started/concepts.md")]
    public async Task An_introductory_program_prints_no_log_lines_with_its_output(string page)
    {
        var example = Example.In(page).First(example => example.Printed.Count > 0);
        using var program = new CompiledProgram(example.Text, CompilerInputs.WebUsings);
        await using var process = program.Start();

        foreach (var line in example.Printed)
            Assert.Equal(line, await process.NextLineAsync());
    }

    [Fact]
    public void An_example_with_an_error_fails_to_compile() =>
        Assert.ThrowsAny<XunitException>(() => new CompiledProgram(CSharp.First().Text + "app.NoSuchMethod();", CompilerInputs.WebUsings));

    [ProgramFact("curl", "curl")]
    public async Task Curl_examples_get_the_documented_responses()
    {
        await using var host = await HostNode.StartAsync();
        foreach (
            var example in Example.All.Where(example =>
                example.Language == "sh" && example.Text.Contains("curl ", StringComparison.Ordinal)
            )
        )
        {
            var answers = new Queue<string>(example.Printed);
            foreach (
                var command in example
                    .Text.Split('\n')
                    .Select(line => line.Trim())
                    .Where(line => line.StartsWith("curl ", StringComparison.Ordinal))
            )
            {
                // End each response with a newline. For an endless event stream, check only the first event.
                await using var curl = new ConsoleProcess(
                    "bash",
                    "-c",
                    command.Replace(Server, $"{host.Url}".TrimEnd('/'), StringComparison.Ordinal)
                        + " --silent --show-error --fail-with-body --write-out '\\n'"
                );
                if (command.Contains(" -N ", StringComparison.Ordinal))
                {
                    await curl.PrintsAsync("^event: presence_state$");
                    continue;
                }

                var answer = (await curl.ReadToEndAsync()).Trim();
                Assert.True(await curl.ExitedAsync() == 0, $"{example}: {command}: {answer}");
                if (answers.TryDequeue(out var expected))
                {
                    Assert.Matches(Example.PatternOf(expected), answer);
                }
            }

            Assert.Empty(answers);
        }
    }
}
