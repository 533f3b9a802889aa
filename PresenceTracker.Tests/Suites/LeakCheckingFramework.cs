using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Xunit.Sdk;

[assembly: TestFramework("PresenceTracker.Tests.Suites.LeakCheckingFramework", "PresenceTracker.Tests")]

namespace PresenceTracker.Tests.Suites;

/// <summary>Fails a class if one of its tests leaves a node running, whose timers would slow down all later tests.</summary>
/// <remarks>The attributes of xUnit 2 run before a test is disposed, so the check needs a runner.</remarks>
public sealed class LeakCheckingFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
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
        protected override async Task<RunSummary> RunTestCollectionAsync(
            IMessageBus messageBus,
            ITestCollection testCollection,
            IEnumerable<IXunitTestCase> testCases,
            CancellationTokenSource cancellationTokenSource
        )
        {
            var nodes = StartedNodes.Record();
            var summary = await base.RunTestCollectionAsync(messageBus, testCollection, testCases, cancellationTokenSource);
            if (await nodes.FindRunningAsync(Expect.WaitTimeout) is not { } start)
                return summary;

            var message = $"A test of this class has left a node running. Dispose the node that is started here:\n{start}";
            var failure = new Failure(DiagnosticMessageSink, testCases.First(), message);
            summary.Aggregate(await base.RunTestCollectionAsync(messageBus, testCollection, [failure], cancellationTokenSource));
            return summary;
        }
    }

    // The test platform shows only the results of test cases that it has discovered, so this one takes the ID of a real one.
    [SuppressMessage("Extensibility", "xUnit3001", Justification = "It is created after discovery, so it is never serialized.")]
    private sealed class Failure(IMessageSink diagnostics, IXunitTestCase real, string message)
        : ExecutionErrorTestCase(diagnostics, TestMethodDisplay.ClassAndMethod, TestMethodDisplayOptions.None, real.TestMethod, message)
    {
        protected override string GetUniqueID() => real.UniqueID;
    }
}
