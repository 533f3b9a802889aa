using System.Threading.Channels;
using Akka.TestKit;
using PresenceTracker.Diagnostics;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>A discovery source whose polls the test completes.</summary>
internal sealed class ScriptedDiscovery : IDiscovery
{
    private readonly Channel<TaskCompletionSource<DiscoveryResult>> _polls = Channel.CreateUnbounded<
        TaskCompletionSource<DiscoveryResult>
    >();

    public string Name => "the script";

    public DiscoverySource Source { get; init; } = DiscoverySource.Dns;

    /// <summary>Starts a discovery actor for these sources, as a child of <paramref name="monitor"/>.</summary>
    /// <param name="self">The address of its node.</param>
    public static IActorRef StartActor(TestProbe monitor, string self, params ScriptedDiscovery[] discoveries)
    {
        var settings = PresenceSettings.From(ConfigurationFactory.Empty);
        var metrics = new PresenceMetrics(new NodeDirectory(new NodeId(self, new Incarnation(1, 1))));
        var options = new DiscoveryOptions([.. discoveries], settings.DiscoveryInterval, self, WireLimits.NodesMax);
        return monitor.ChildActorOf(Props.Create(() => new DiscoveryActor(metrics, options)));
    }

    /// <summary>Raises the source's change notification.</summary>
    public Action Changed { get; private set; } = () => { };

    public bool IsDisposed { get; private set; }

    /// <summary>Whether a poll has started that the test has not picked up yet.</summary>
    public bool HasPendingPoll => _polls.Reader.TryPeek(out _);

    public void Begin(Action changed) => Changed = changed;

    public Task<DiscoveryResult> PollAsync(CancellationToken cancellation)
    {
        var poll = new TaskCompletionSource<DiscoveryResult>();
        _polls.Writer.TryWrite(poll);
        return poll.Task;
    }

    /// <summary>Waits for the next poll.</summary>
    public Task<TaskCompletionSource<DiscoveryResult>> NextPollAsync() => _polls.Reader.ReadAsync().AsTask().InTime();

    /// <summary>Completes a poll. When the task completes, the result is in the actor's mailbox.</summary>
    public static Task AnswerAsync(TaskCompletionSource<DiscoveryResult> poll, DiscoveryResult result) =>
        Task.Run(() => poll.SetResult(result));

    public void Dispose() => IsDisposed = true;
}
