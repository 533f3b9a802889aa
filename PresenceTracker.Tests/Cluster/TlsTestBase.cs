using Akka.Remote.Transport.DotNetty;
using PresenceTracker.Tests.Library.Wire;

namespace PresenceTracker.Tests.Cluster;

/// <summary>The setup that <see cref="TlsTests"/> shares with the end-to-end tests.</summary>
public abstract class TlsTestBase : IAsyncLifetime
{
    private protected TestAuthority Authority { get; } = new();
    private protected TestAuthority OtherAuthority { get; } = new();
    private protected List<ActorSystem> Systems { get; } = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(Systems.Select(system => system.Terminate()));
        Authority.Dispose();
        OtherAuthority.Dispose();
    }

    private protected Tracker Start(string hocon, out WarningLog warnings, string? seed = null, DotNettySslSetup? tls = null)
    {
        // A distinct cluster name keeps the hosts of other tests from reporting this tracker as a duplicate of their own.
        var system = TestAuthority.CreateSystem(
            $"presence.cluster-name = tls\n{(seed is null ? "" : $"presence.seeds = [\"{seed}\"]")}\n{hocon}",
            tls
        );
        Systems.Add(system);
        warnings = new WarningLog(system);
        return PresenceTrackerExtension.For(system).Tracker;
    }
}
