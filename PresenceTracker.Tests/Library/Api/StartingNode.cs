using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>A node that waits for a seed that never responds, on a clock that only the test advances.</summary>
internal sealed class StartingNode : IAsyncDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly ILoggerFactory _loggers;
    private readonly PresenceNode _node;

    public StartingNode()
    {
        _loggers = LoggerFactory.Create(logging => logging.AddProvider(Log));
        _node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = 0,
                Seeds = { $"127.0.0.1:{FreePorts.Take()}" },
                WaitForPeers = false,
                Hocon = InMemoryTransport.Hocon,
                TimeProvider = _clock,
                LoggerFactory = _loggers,
            }
        );
    }

    public Tracker Tracker => _node.Tracker;

    public RecordingLoggerProvider Log { get; } = new("");

    /// <summary>Advances the clock until the task has completed.</summary>
    public async Task RunAsync(Task task)
    {
        await Expect.UntilAsync(Step, "the starting node");
        await task;

        bool Step()
        {
            _clock.Advance(TimeSpan.FromMilliseconds(250));
            return task.IsCompleted;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await RunAsync(_node.DisposeAsync().AsTask());
        _loggers.Dispose();
    }
}
