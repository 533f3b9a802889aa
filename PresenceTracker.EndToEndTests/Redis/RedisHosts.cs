using PresenceTracker.EndToEndTests.Faults;
using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Three Host processes and a Redis that can fail over. Each Host has its own user, so that its link can be broken.</summary>
internal sealed class RedisHosts : ILinkFaults, IAsyncDisposable
{
    public const int Count = 3;

    private readonly NamespaceNetwork? _machines;
    private readonly TestFolder _secrets = new();
    private readonly List<RedisName> _names = [];
    private ManagedRedis? _redis;
    private int _failovers;

    private RedisHosts(NamespaceNetwork? machines) => _machines = machines;

    public HostCluster Cluster { get; } = new(network: null, arguments: []);

    public bool HasPairLinks => false;

    /// <param name="machines">Namespaces, which then cannot reach each other; null to use this machine's network.</param>
    public static Task<RedisHosts> StartAsync(NamespaceNetwork? machines, params string[] arguments) =>
        new RedisHosts(machines).StartedAsync(hosts => hosts.LaunchAsync(arguments));

    public async Task BreakAsync(PlannedDisturbance fault)
    {
        if (fault.Kind == DisturbanceKind.Failover)
        {
            var kinds = Enum.GetValues<FailoverKind>();
            await _redis!.FailOverAsync(kinds[(Interlocked.Increment(ref _failovers) - 1) % kinds.Length], fault.Duration);
            return;
        }

        var (machines, user) = (fault.Kind == DisturbanceKind.ResetLink ? null : _machines, $"host{fault.Node}");
        await (
            machines?.DropFromTestPortAsync(fault.Node, _names[fault.Node].EndPoint.Port)
            ?? _redis!.OnBothAsync(server => server.LockOutAsync(user))
        );
        await Pace.DelayAsync(fault.Duration);
        await (machines?.AcceptTestPortsAsync(fault.Node) ?? _redis!.OnBothAsync(server => server.AdmitAsync(user)));
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        await (_redis?.DisposeAsync() ?? ValueTask.CompletedTask);
        _secrets.Dispose();
    }

    private async Task LaunchAsync(string[] arguments)
    {
        _redis = await ManagedRedis.StartAsync();
        for (var index = 0; index < Count; index++)
        {
            await (_machines?.IsolateAsync(index, isOneWay: true) ?? Task.CompletedTask);
            var user = $"host{index}";
            await _redis.OnBothAsync(server => server.AddUserAsync(user));
            _names.Add(_redis.AddName(_machines is null ? "127.0.0.1" : NamespaceNetwork.TestAddress));
            var url = $"redis://{user}:Hunter2@{_names[index].EndPoint}";
            var (variable, value) = index == 0 ? ("PRESENCE_REDIS_FILE", _secrets.Write("redis", $"{url}\n")) : ("PRESENCE_REDIS", url);
            Cluster.Launch(
                new HostProcessOptions(FreePorts.Take(), FreePorts.Take(), [], ["--insecure", .. arguments])
                {
                    Variables = new Dictionary<string, string>
                    {
                        [variable] = value,
                        ["Logging__LogLevel__PresenceTracker.Hosting"] = "Information",
                    },
                    Namespace = _machines?.All[index].Name,
                    Address = _machines?.All[index].Address ?? "127.0.0.1",
                }
            );
        }

        await Cluster.ReadyAsync();
    }
}
