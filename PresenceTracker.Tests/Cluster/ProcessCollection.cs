using PresenceTracker.Tests.Clients;
using PresenceTracker.Tests.Cluster.Applications;
using PresenceTracker.Tests.Library.Wire;
using PresenceTracker.Tests.SignalR.Sockets;
using PresenceTracker.Tests.Simulator;

[assembly: TestCollectionOrderer(PresenceTracker.Tests.Cluster.LongestFirst.TypeName, "PresenceTracker.Tests")]

namespace PresenceTracker.Tests.Cluster;

/// <summary>Tests that measure time. They run alone, so that the load of other tests does not affect them.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class ProcessCollection
{
    public const string Name = "processes";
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
        SlowProcessCollection.Name,
        UserProgramCollection.Name,
        nameof(AkkaApplicationTests),
        nameof(QuietLogTests),
        nameof(SwarmTests),
        nameof(ExtensionTests),
        nameof(NodePortTests),
        nameof(SlowSocketClientTests),
        nameof(ClientsTests),
        nameof(JavaScriptClientTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections
            .OrderBy(collection => Slowest.TakeWhile(name => !collection.DisplayName.EndsWith(name, StringComparison.Ordinal)).Count())
            .ThenBy(collection => collection.DisplayName);
}
