using System.Diagnostics.Metrics;
using PresenceTracker.Hosting;

namespace PresenceTracker.Tests.Suites;

/// <summary>The nodes that one asynchronous flow has started. A node's gauges exist from its start until it has stopped.</summary>
internal sealed class StartedNodes
{
    private const string GaugeOfEveryNode = "presence.bans.size";

    private static readonly AsyncLocal<StartedNodes> Current = new();

    private static readonly MeterListener Listener = new()
    {
        InstrumentPublished = OnPublished,
        MeasurementsCompleted = (_, node) => ((Node)node!).Stopped.TrySetResult(),
    };

    private readonly ConcurrentQueue<Node> _nodes = new();

    /// <summary>Records the nodes that the caller starts from now on, also in the tasks that it starts.</summary>
    public static StartedNodes Record()
    {
        // Only the first call has an effect.
        Listener.Start();
        return Current.Value = new StartedNodes();
    }

    /// <returns>Where a node was started that has not stopped within the timeout, or null if all have.</returns>
    public async Task<StackTrace?> FindRunningAsync(TimeSpan timeout)
    {
        var allStopped = Task.WhenAll(_nodes.Select(node => node.Stopped.Task));
        await allStopped.WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _nodes.FirstOrDefault(node => !node.Stopped.Task.IsCompleted)?.Start;
    }

    private static void OnPublished(Instrument instrument, MeterListener listener)
    {
        if (instrument.Name != GaugeOfEveryNode || Current.Value is not { } started)
            return;

        // A unit test can create these gauges without a node.
        var start = new StackTrace();
        if (!start.GetFrames().Any(frame => frame.GetMethod()?.DeclaringType == typeof(NodeStartup)))
            return;

        var node = new Node(start, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        started._nodes.Enqueue(node);
        listener.EnableMeasurementEvents(instrument, node);
    }

    private sealed record Node(StackTrace Start, TaskCompletionSource Stopped);
}
