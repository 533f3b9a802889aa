using System.Collections.Immutable;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// The changes of a topic in one batching window, for the subscribers that have seen it up to <see cref="SinceVersion"/>. Each form
/// (merged, separate, keys, a room's members) is computed for the first subscriber that asks, and shared by the others. Thread-safe.
/// </summary>
internal sealed class FeedChanges(FeedBatch batch, ulong sinceVersion, List<TopicDiff> diffs)
{
    // Created by LazyInitializer, and held while a form is computed.
    private object? _gate;

    private object? _members;

    public ulong SinceVersion => sinceVersion;

    /// <summary>The topic before the changes, including hidden keys. So does <see cref="After"/>.</summary>
    public TopicView Before => diffs[0].Before;

    public TopicView After => batch.After;

    /// <summary>Whether these changes were filtered for one subscriber, and so are not shared.</summary>
    public bool IsUnshared { get; private init; }

    public IEnumerable<PresenceEvent> Events => diffs.SelectMany(diff => diff.Events);

    /// <summary>A single diff, without the changes that cancel out.</summary>
    public EncodedDiff[] Merged => field ?? LazyInitializer.EnsureInitialized(ref field, ref _gate, EncodeMerged);

    /// <summary>Each of the tracker's diffs as its own message.</summary>
    public EncodedDiff[] Separate =>
        diffs.Count == 1 ? Merged : field ?? LazyInitializer.EnsureInitialized(ref field, ref _gate, EncodeSeparately);

    /// <summary>The keys that entered or left the topic, in order.</summary>
    public KeyTransition[] Keys => field ?? LazyInitializer.EnsureInitialized(ref field, ref _gate, FindKeys);

    /// <summary>The keys that have any event.</summary>
    public string[] ChangedKeys => field ??= [.. Events.Select(change => change.Presence.Key).Distinct(StringComparer.Ordinal)];

    /// <summary>The changes of a room's members. A topic is a room of one hub at most, so all callers pass the same type.</summary>
    public T AsMembers<T>(Func<FeedChanges, T> create)
        where T : class => (T)(_members ?? Interlocked.CompareExchange(ref _members, create(this), null) ?? _members);

    /// <summary>Removes the events of the keys that must appear offline to one subscriber.</summary>
    /// <returns>This object, with its shared encodings, if no hidden key has changed.</returns>
    public FeedChanges Without(HiddenKeys hidden) => hidden.IsEmpty || !Affects(hidden) ? this : Filter(hidden);

    private bool Affects(HiddenKeys hidden)
    {
        foreach (var diff in diffs)
        {
            foreach (var change in diff.Events)
            {
                if (hidden.Contains(change.Presence.Key))
                    return true;
            }
        }

        return false;
    }

    private FeedChanges Filter(HiddenKeys hidden)
    {
        var visible = diffs.ConvertAll(diff => diff with { Events = diff.Events.RemoveAll(IsHidden) });
        return new FeedChanges(batch, sinceVersion, visible) { IsUnshared = true };

        bool IsHidden(PresenceEvent change) => hidden.Contains(change.Presence.Key);
    }

    private KeyTransition[] FindKeys() => [.. diffs.SelectMany(KeyTransition.AllIn)];

    private EncodedDiff[] EncodeMerged() => [Encode(batch.After, diffs is [var only] ? only.Events : AllEvents())];

    private ImmutableArray<PresenceEvent> AllEvents()
    {
        var events = ImmutableArray.CreateBuilder<PresenceEvent>(diffs.Sum(static diff => diff.Events.Length));
        foreach (var diff in diffs)
            events.AddRange(diff.Events);
        return events.MoveToImmutable();
    }

    private EncodedDiff[] EncodeSeparately() => [.. diffs.Select(diff => Encode(diff.After, diff.Events))];

    private EncodedDiff Encode(TopicView after, ImmutableArray<PresenceEvent> events)
    {
        var message = FeedMessage.Diff(after, events, batch.Fields);
        if (message is not null)
        {
            message.IsUnshared = IsUnshared;
            batch.Metrics.Encoded(message);
        }

        return new EncodedDiff(after, message);
    }
}

/// <param name="Message">Null if nothing changes for clients.</param>
internal readonly record struct EncodedDiff(TopicView After, FeedMessage? Message);

/// <summary>A key's first presence joined a topic, or its last one left.</summary>
internal readonly record struct KeyTransition(string Key, bool HasJoined)
{
    public static IEnumerable<KeyTransition> AllIn(TopicDiff diff) =>
        diff.KeysLeft.Select(key => new KeyTransition(key, false)).Concat(diff.KeysJoined.Select(key => new KeyTransition(key, true)));
}
