using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Reading;

/// <summary>
/// The times at which keys were last online. Shards write them, <c>LastSeenActor</c> replicates them, and any thread reads them. Shards
/// record a leave before they publish it, so a reader never finds a key offline without its time. Thread-safe; the lock is never held
/// across a wait.
/// </summary>
internal sealed class LastSeenTimes(INodeContext runtime)
{
    private readonly Lock _gate = new();
    private readonly LastSeenPart _part = new(new LastSeenOptions(), runtime.StartedAs, () => runtime.Clock.GetUtcNow().UtcTicks);

    /// <summary>Completes when this node has the times that other nodes knew at its start, or has stopped waiting for them.</summary>
    public TaskCompletionSource Loaded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public int KeyCount
    {
        get
        {
            lock (_gate)
                return _part.KeyCount;
        }
    }

    /// <returns>Null if the key is unknown.</returns>
    public DateTimeOffset? Find(string key)
    {
        lock (_gate)
            return _part.Find(key) is { } at ? new DateTimeOffset(at, TimeSpan.Zero) : null;
    }

    public void Record(List<PresenceEvent> leaves, ImmutableArray<(PresenceId Id, TimeSpan Silence)> timedOut)
    {
        bool needsFlush;
        lock (_gate)
            needsFlush = _part.Record(leaves, timedOut);
        if (needsFlush)
            RequestFlush();
    }

    /// <inheritdoc cref="LastSeenPart.Import"/>
    public void Import(string key, DateTimeOffset at)
    {
        bool needsFlush;
        lock (_gate)
            needsFlush = _part.Import(key, at.UtcTicks);
        if (needsFlush)
            RequestFlush();
    }

    /// <summary>Returns all keys, with their times in UTC ticks.</summary>
    public List<(string Key, long At)> ToList()
    {
        lock (_gate)
            return [.. _part.Shared];
    }

    public void Receive(object message, IPartContext context)
    {
        lock (_gate)
            _part.Receive(message, context);
    }

    // Asks the actor to send the new times to the other nodes.
    private void RequestFlush()
    {
        if (!runtime.Stopped.IsCompleted)
            runtime[Part.LastSeen].Tell(new LeavesRecorded(), ActorRefs.NoSender);
    }
}
