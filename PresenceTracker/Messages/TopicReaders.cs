using System.Collections.Concurrent;

namespace PresenceTracker.Messages;

/// <summary>The readers of each topic's messages on this node. Thread-safe; each topic has a lock that is held only briefly.</summary>
internal sealed class TopicReaders
{
    private readonly ConcurrentDictionary<string, Readers> _byTopic = new(StringComparer.Ordinal);

    public void Add(MessageSubscription reader)
    {
        while (!_byTopic.GetOrAdd(reader.Topic, static _ => new Readers()).TryAdd(reader))
        {
            // The entry's last reader has just left, and the entry is being removed. Retry with a new one.
        }
    }

    public void Remove(MessageSubscription reader)
    {
        if (_byTopic.TryGetValue(reader.Topic, out var readers) && readers.RemoveAndCloseIfEmpty(reader))
            _byTopic.TryRemove(KeyValuePair.Create(reader.Topic, readers));
    }

    /// <returns>The number of readers that dropped the message because their queue was full.</returns>
    public int Deliver(TopicMessage message, ulong id)
    {
        var dropped = 0;
        foreach (var reader in _byTopic.GetValueOrDefault(message.Topic)?.All ?? [])
        {
            if (!reader.Offer(message, id))
                dropped++;
        }

        return dropped;
    }

    private sealed class Readers
    {
        private readonly HashSet<MessageSubscription> _readers = [];

        // Rebuilt on the next message, so that thousands of simultaneous subscriptions do not each copy the set.
        private MessageSubscription[]? _all;
        private bool _isClosed;

        public MessageSubscription[] All
        {
            get
            {
                lock (_readers)
                    return _all ??= [.. _readers];
            }
        }

        /// <returns>False if this entry is closed because its last reader has left.</returns>
        public bool TryAdd(MessageSubscription reader)
        {
            lock (_readers)
            {
                if (_isClosed)
                    return false;

                _readers.Add(reader);
                _all = null;
                return true;
            }
        }

        /// <returns>Whether no reader is left, which closes this entry.</returns>
        public bool RemoveAndCloseIfEmpty(MessageSubscription reader)
        {
            lock (_readers)
            {
                _readers.Remove(reader);
                _all = null;
                return _isClosed = _readers.Count == 0;
            }
        }
    }
}
