namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>How an application gets its actor system.</summary>
public enum AkkaProgramKind
{
    /// <summary>Akka.Hosting with <c>WithClustering</c>.</summary>
    Clustering,

    /// <summary>Akka.Hosting with only <c>WithRemoting</c>.</summary>
    Remoting,

    /// <summary><c>ActorSystem.Create</c>, with the cluster provider in HOCON.</summary>
    Hocon,
}

/// <summary>The startup options of an <see cref="AkkaProgram"/>.</summary>
/// <param name="SeedPort">The port of the first node, which may be this one.</param>
/// <param name="Hocon">Settings that override all others.</param>
internal sealed record AkkaProgramOptions(AkkaProgramKind Kind, int Port, int SeedPort, bool HasTracker, string Hocon = "");

/// <summary>The state of one application. Each list is sorted.</summary>
/// <param name="Members">The Akka.Cluster members, with their status.</param>
/// <param name="Terminated">The remote workers for which it received a Terminated message.</param>
/// <param name="Quarantined">The quarantine events from Akka.Remote.</param>
/// <param name="Listed">The keys that its tracker lists.</param>
internal sealed record AkkaProgramView(
    ImmutableArray<string> Members,
    ImmutableArray<string> Terminated,
    ImmutableArray<string> Quarantined,
    ImmutableArray<string> Listed
);
