using PresenceTracker.Tests.Cluster.Applications;
using PresenceTracker.Tests.Library.Wire;
using PresenceTracker.Tests.SignalR.Sockets;
using PresenceTracker.Tests.Simulator;

[assembly: TestCollectionOrderer(PresenceTracker.Tests.Cluster.LongestFirst.TypeName, "PresenceTracker.Tests")]

namespace PresenceTracker.Tests.Cluster;

/// <summary>Tests that need both cores, or that measure the heap of the test process. They run last, one at a time.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class ProcessCollection
{
    public const string Name = "processes";
}

/// <summary>
/// Tests that mostly wait, but that a busy machine would fail because a real timeout of the product expires. They run one at a time, beside
/// only <see cref="RestartCollection"/>.
/// </summary>
[CollectionDefinition(Name)]
public sealed class TimeoutCollection
{
    public const string Name = "timeouts";
}

/// <summary>Like <see cref="TimeoutCollection"/>, for tests that restart Hosts while clients must stay listed.</summary>
[CollectionDefinition(Name)]
public sealed class RestartCollection
{
    public const string Name = "restarts";
}

/// <summary>
/// Tests that only wait for <see cref="ConsoleProcess.ExecuteWhenIdleAsync"/>. They use the CPU time that the collections above leave.
/// </summary>
[CollectionDefinition(Name)]
public sealed class BackgroundCollection
{
    public const string Name = "background";
}

/// <summary>Tests that start both servers and a browser. They run one at a time, but in parallel with other collections.</summary>
[CollectionDefinition(Name)]
public sealed class PageCollection
{
    public const string Name = "pages";
}

/// <summary>
/// Tests that start many processes but do not measure time. They run one at a time to limit the number of processes, but in parallel with
/// other collections.
/// </summary>
[CollectionDefinition(Name)]
public sealed class SlowProcessCollection
{
    public const string Name = "slow processes";
}

/// <summary>Starts the slowest collections first, so that the run does not end with one of them running alone.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    internal const string TypeName = "PresenceTracker.Tests.Cluster.LongestFirst";

    // A class without a collection attribute has a collection of its own, whose name ends with the name of the class.
    private static readonly string[] Slowest =
    [
        UserProgramCollection.Name,
        SlowProcessCollection.Name,
        PageCollection.Name,
        nameof(AkkaApplicationTests),
        nameof(QuietLogTests),
        nameof(SwarmTests),
        nameof(ExtensionTests),
        nameof(NodePortTests),
        nameof(SlowSocketClientTests),
        nameof(ClientsTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections
            .OrderBy(collection => Slowest.TakeWhile(name => !collection.DisplayName.EndsWith(name, StringComparison.Ordinal)).Count())
            .ThenBy(collection => collection.DisplayName);
}
