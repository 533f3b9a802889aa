using System.Collections.Concurrent;

namespace PresenceTracker.Benchmarks.Stores;

/// <summary>The baseline: nested hash tables in one process, without ordering, diffs, limits or replication.</summary>
internal sealed class BaselineStore : IPresenceStore
{
    private readonly ConcurrentDictionary<string, ConcurrentDictionary<(string Key, string Owner), byte[]>> _topics = new(
        StringComparer.Ordinal
    );

    public string Name => "baseline";

    public int WorkloadDivisor => 1;

    public ValueTask TrackAsync(PresenceKey presence)
    {
        TopicOf(presence.Topic)[(presence.Key, presence.Owner)] = presence.MetaBytes;
        return ValueTask.CompletedTask;
    }

    public ValueTask UntrackAsync(PresenceKey presence)
    {
        TopicOf(presence.Topic).TryRemove((presence.Key, presence.Owner), out _);
        return ValueTask.CompletedTask;
    }

    /// <summary>Returns a copy, so that the caller never sees a partial change.</summary>
    public KeyValuePair<(string Key, string Owner), byte[]>[] List(string topic) => TopicOf(topic).ToArray();

    public byte[]? Find(string topic, string key, string owner) => TopicOf(topic).GetValueOrDefault((key, owner));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private ConcurrentDictionary<(string Key, string Owner), byte[]> TopicOf(string topic) => _topics.GetOrAdd(topic, _ => new());
}
