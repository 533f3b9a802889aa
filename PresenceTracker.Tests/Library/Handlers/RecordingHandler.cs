using System.Threading.Channels;
using PresenceTracker.Handlers;

namespace PresenceTracker.Tests.Library.Handlers;

/// <summary>Records its events, and throws for the key "mallory".</summary>
internal abstract class RecordingHandler : IPresenceHandler
{
    private readonly Channel<PresenceEvent> _changes = Channel.CreateUnbounded<PresenceEvent>();
    private readonly Channel<KeyChange> _keys = Channel.CreateUnbounded<KeyChange>();

    /// <summary>Each call blocks until this task completes. Other keys would overtake a call that only awaited it.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    public ChannelReader<PresenceEvent> Changes => _changes.Reader;

    /// <summary>For each event, whether its key came online in the topic, went offline, or neither.</summary>
    public ChannelReader<KeyChange> Keys => _keys.Reader;

    public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken)
    {
        Gate.Wait(cancellationToken);
        if (change.Presence.Key == "mallory")
        {
            throw new InvalidOperationException("mallory");
        }

        _keys.Writer.TryWrite(key);
        _changes.Writer.TryWrite(change);
        return ValueTask.CompletedTask;
    }
}

/// <summary>Uses the default scope.</summary>
internal sealed class EveryNodeHandler : RecordingHandler;

internal sealed class OwnNodeHandler : RecordingHandler, IPresenceHandler
{
    public PresenceHandlerScope Scope => PresenceHandlerScope.OwnNode;
}

internal sealed class OneNodeHandler : RecordingHandler, IPresenceHandler
{
    public PresenceHandlerScope Scope => PresenceHandlerScope.OneNode;

    /// <summary>The time of each request to discard the earlier state.</summary>
    public ConcurrentQueue<DateTimeOffset> Resets { get; } = new();

    public ValueTask ResetAsync(DateTimeOffset before, CancellationToken cancellationToken)
    {
        Resets.Enqueue(before);
        return ValueTask.CompletedTask;
    }
}
