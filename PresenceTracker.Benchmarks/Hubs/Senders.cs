namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>How an <see cref="UpdatingCrowd"/> sends its values.</summary>
internal enum Senders
{
    Metas,

    /// <summary>Each client keeps one call in flight, and then sends only its latest value, as our clients' <c>update</c> does.</summary>
    AwaitedMetas,

    Messages,

    /// <summary>Like <see cref="AwaitedMetas"/>, with messages.</summary>
    AwaitedMessages,
}
