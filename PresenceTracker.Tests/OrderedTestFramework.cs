using System.Reflection;
using Xunit.Sdk;

[assembly: TestFramework("PresenceTracker.Tests." + nameof(PresenceTracker.Tests.OrderedTestFramework), "PresenceTracker.Tests")]

namespace PresenceTracker.Tests;

/// <summary>
/// Starts collections strictly in the order of <see cref="LongestFirst"/>. In xUnit's own runner they race for a semaphore, so the longest
/// collection can start last and add minutes to the run.
/// </summary>
public sealed class OrderedTestFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    // Many tests mostly wait for timers or child processes, so more of them run at once than a small machine has cores.
    private const int CollectionsAtOnce = 5;

    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName name, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(name, sources, diagnostics)
    {
        protected override async void RunTestCases(
            IEnumerable<IXunitTestCase> testCases,
            IMessageSink executionMessageSink,
            ITestFrameworkExecutionOptions executionOptions
        )
        {
            using var runner = new Runner(TestAssembly, testCases, DiagnosticMessageSink, executionMessageSink, executionOptions);
            await runner.RunAsync();
        }
    }

    private sealed class Runner(
        ITestAssembly assembly,
        IEnumerable<IXunitTestCase> cases,
        IMessageSink diagnostics,
        IMessageSink results,
        ITestFrameworkExecutionOptions options
    ) : XunitTestAssemblyRunner(assembly, cases, diagnostics, results, options)
    {
        protected override async Task<RunSummary> RunTestCollectionsAsync(
            IMessageBus messageBus,
            CancellationTokenSource cancellationTokenSource
        )
        {
            var total = new RunSummary();
            foreach (var phase in OrderTestCollections().GroupBy(tests => RunsAlone(tests.Item1)).OrderBy(phase => phase.Key))
            {
                var atOnce = phase.Key ? 1 : ExecutionOptions.MaxParallelThreads() ?? CollectionsAtOnce;
                var remaining = phase.TakeWhile(_ => !cancellationTokenSource.IsCancellationRequested);
                await Parallel.ForEachAsync(remaining, new ParallelOptions { MaxDegreeOfParallelism = atOnce }, async (tests, _) =>
                {
                    var summary = await RunTestCollectionAsync(messageBus, tests.Item1, tests.Item2, cancellationTokenSource);
                    lock (total)
                        total.Aggregate(summary);
                });
            }

            return total;
        }

        private bool RunsAlone(ITestCollection collection)
        {
            var definition = collection.CollectionDefinition?.GetCustomAttributes(typeof(CollectionDefinitionAttribute)).Single();
            return ExecutionOptions.DisableParallelization() == true
                || definition?.GetNamedArgument<bool>(nameof(CollectionDefinitionAttribute.DisableParallelization)) == true;
        }
    }
}
