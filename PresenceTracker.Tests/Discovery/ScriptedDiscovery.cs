using System.Threading.Channels;
using Akka.TestKit;
using PresenceTracker.Diagnostics;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Discovery;

/// <summary>A way to find nodes that finds what a test says, when it says so.</summary>
internal sealed class ScriptedDiscovery : IDiscovery
{
    private readonly Channel<TaskCompletionSource<DiscoveryResult>> _looks = Channel.CreateUnbounded<
        TaskCompletionSource<DiscoveryResult>
    >();

    public string Name => "the script";

    public DiscoverySource Source { get; init; } = DiscoverySource.Dns;

    /// <summary>Starts an actor that looks by these, and tells <paramref name="monitor"/>.</summary>
    /// <param name="self">The address of its node.</param>
    public static IActorRef StartActor(TestProbe monitor, string self, params ScriptedDiscovery[] discoveries)
    {
        var settings = PresenceSettings.From(ConfigurationFactory.Empty);
        var metrics = new PresenceMetrics(new NodeDirectory(new NodeId(self, new Incarnation(1, 1))));
        var options = new DiscoveryOptions([.. discoveries], settings.DiscoveryInterval, self, WireLimits.NodesMax);
        return monitor.ChildActorOf(Props.Create(() => new DiscoveryActor(metrics, options)));
    }

    /// <summary>Tells that it is worth while to look.</summary>
    public Action Changed { get; private set; } = () => { };

    public bool IsDisposed { get; private set; }

    /// <summary>Whether it is being looked at, and nobody has answered.</summary>
    public bool HasLook => _looks.Reader.TryPeek(out _);

    public void Begin(Action changed) => Changed = changed;

    public Task<DiscoveryResult> PollAsync(CancellationToken cancellation)
    {
        var look = new TaskCompletionSource<DiscoveryResult>();
        _looks.Writer.TryWrite(look);
        return look.Task;
    }

    /// <summary>Waits for the next look.</summary>
    public Task<TaskCompletionSource<DiscoveryResult>> NextLookAsync() => _looks.Reader.ReadAsync().AsTask().InTime();

    /// <summary>Answers a look. What was found has been told to whoever looked when this completes.</summary>
    public static Task AnswerAsync(TaskCompletionSource<DiscoveryResult> look, DiscoveryResult finding) =>
        Task.Run(() => look.SetResult(finding));

    public void Dispose() => IsDisposed = true;
}
