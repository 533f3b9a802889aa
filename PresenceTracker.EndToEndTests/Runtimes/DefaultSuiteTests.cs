using System.Xml.Linq;

namespace PresenceTracker.EndToEndTests.Runtimes;

/// <summary>Runs the in-process tests on the newest runtime, without building them again.</summary>
public sealed class DefaultSuiteTests(NewestRuntime runtime, ITestOutputHelper output) : IClassFixture<NewestRuntime>
{
    [Fact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task The_private_members_that_we_use_and_a_token_renewal_work_on_the_newest_runtime()
    {
        string[] classes =
        [
            nameof(Tests.SignalR.Hubs.SignalRInternalsTests),
            nameof(Tests.SignalR.Hubs.ContextUserTests),
            nameof(Tests.Clients.Compatibility.SignalRContractTests),
            nameof(Tests.SignalR.Access.CookieSignInTests),
            nameof(Tests.AkkaHosting.OneTrackerTests),
        ];

        var passed = await RunAsync("--filter", string.Join('|', classes));

        Assert.All(classes, name => Assert.Contains(passed, test => test.Contains($".{name}.", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task The_default_suite_passes_on_the_newest_runtime() => Assert.NotEmpty(await RunAsync());

    /// <returns>The names of the tests that passed.</returns>
    private async Task<List<string>> RunAsync(params string[] arguments)
    {
        using var results = new TestFolder();
        var project = Path.Combine(Repository.Root, "PresenceTracker.Tests");
        var build = Path.GetRelativePath(Path.Combine(Repository.Root, "PresenceTracker.EndToEndTests"), AppContext.BaseDirectory);
        var report = Path.Combine(results.FullName, "report.trx");
        string[] command =
        [
            "test",
            Path.Combine(project, build, "PresenceTracker.Tests.dll"),
            .. arguments,
            "--settings",
            Path.Combine(project, "Suites", "Default.runsettings"),
            "--results-directory",
            results.FullName,
            "--logger",
            $"trx;LogFileName={report}",
            "--",
            $"RunConfiguration.DotNetHostPath={runtime.Dotnet}",
        ];

        output.WriteLine(await ConsoleProcess.ExecuteAsync(TimeSpan.FromMinutes(15), "dotnet", command));

        // The banner of xUnit names the runtime.
        var run = XElement.Load(report);
        Assert.Contains($".NET {runtime.Version})", run.Value, StringComparison.Ordinal);
        return
        [
            .. from result in run.Descendants(run.Name.Namespace + "UnitTestResult")
            where (string?)result.Attribute("outcome") == "Passed"
            select result.Attribute("testName")!.Value,
        ];
    }
}
