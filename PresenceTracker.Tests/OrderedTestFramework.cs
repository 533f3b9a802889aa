using System.Reflection;
using Xunit.Sdk;

[assembly: TestFramework("PresenceTracker.Tests." + nameof(PresenceTracker.Tests.OrderedTestFramework), "PresenceTracker.Tests")]

namespace PresenceTracker.Tests;

/// <summary>
/// Starts collections strictly in the order of <see cref="LongestFirst"/>. In xUnit's own runner they race for a semaphore, so the longest
/// collection can start last and add minutes to the run. The collections that need a quiet machine follow the others.
/// </summary>
public sealed class OrderedTestFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    // Many tests mostly wait for timers or child processes, so more of them run at once than a small machine has cores.
    private const int CollectionsAtOnce = 5;

    private enum Stage
    {
        Busy,
        Quiet,
        Alone,
        Background,
    }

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
            var stages = OrderTestCollections().ToLookup(tests => StageOf(tests.Item1));
            await RunAsync(Stage.Busy, ExecutionOptions.MaxParallelThreads() ?? CollectionsAtOnce);

            var background = RunAsync(Stage.Background, atOnce: 1);

            // At full size, each of these tests needs the whole machine.
            await RunAsync(Stage.Quiet, atOnce: LongTests.AreOn ? 1 : 2);
            await RunAsync(Stage.Alone, atOnce: 1);
            await background;
            return total;

            Task RunAsync(Stage stage, int atOnce) =>
                Parallel.ForEachAsync(
                    stages[stage].TakeWhile(_ => !cancellationTokenSource.IsCancellationRequested),
                    new ParallelOptions { MaxDegreeOfParallelism = atOnce },
                    async (tests, _) =>
                    {
                        var summary = await RunTestCollectionAsync(messageBus, tests.Item1, tests.Item2, cancellationTokenSource);
                        lock (total)
                            total.Aggregate(summary);
                    }
                );
        }

        private Stage StageOf(ITestCollection collection) =>
            collection.DisplayName switch
            {
                _ when RunsAlone(collection) => Stage.Alone,
                TimeoutCollection.Name or RestartCollection.Name => Stage.Quiet,
                BackgroundCollection.Name => Stage.Background,
                _ => Stage.Busy,
            };

        private bool RunsAlone(ITestCollection collection)
        {
            var definition = collection.CollectionDefinition?.GetCustomAttributes(typeof(CollectionDefinitionAttribute)).Single();
            return ExecutionOptions.DisableParallelization() == true
                || definition?.GetNamedArgument<bool>(nameof(CollectionDefinitionAttribute.DisableParallelization)) == true;
        }
    }
}
