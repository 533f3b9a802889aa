namespace PresenceTracker.Subscriptions;

/// <summary>A subscription to the online state of a set of keys across all topics, for example a friends list.</summary>
/// <remarks>
/// A key that leaves one topic before it joins another is reported as offline and then online. Topics replicate independently, so other
/// nodes may report this even if the two presences overlap for a few milliseconds.
/// </remarks>
/// <inheritdoc/>
public sealed class KeySubscription : Subscription<ImmutableSortedSet<string>, KeyDiff>
{
    internal KeySubscription(ImmutableSortedSet<string> keys, SubscriptionSource source)
        : base(source) => Keys = keys;

    /// <summary>The keys that are watched.</summary>
    public ImmutableSortedSet<string> Keys { get; }

    internal override void Request() => Source.Publisher.Tell(new PublisherMessages.Watch(this), ActorRefs.NoSender);

    private protected override KeyDiff Between(ImmutableSortedSet<string> before, ImmutableSortedSet<string> after) =>
        new([.. after.Except(before)], [.. before.Except(after)]);

    private protected override ImmutableSortedSet<string> After(ImmutableSortedSet<string> before, KeyDiff diff) =>
        before.Union(diff.CameOnline).Except(diff.WentOffline);

    private protected override bool IsEmpty(KeyDiff diff) => CountEvents(diff) == 0;

    private protected override int CountEvents(KeyDiff diff) => diff.CameOnline.Count + diff.WentOffline.Count;

    // A diff cannot say in which order a key came and went, so it ends before a key changes again.
    private protected override KeyDiff Combine(KeyDiff first)
    {
        List<KeyDiff> diffs = [first];
        var changed = KeysOf(first).ToHashSet(StringComparer.Ordinal);
        foreach (var next in ReadQueued(fits: diff => !changed.Overlaps(KeysOf(diff))))
        {
            diffs.Add(next);
            changed.UnionWith(KeysOf(next));
        }

        return new KeyDiff([.. diffs.SelectMany(diff => diff.CameOnline)], [.. diffs.SelectMany(diff => diff.WentOffline)]);

        static IEnumerable<string> KeysOf(KeyDiff diff) => diff.CameOnline.Concat(diff.WentOffline);
    }
}

/// <summary>
/// Lists which of the keys watched by a <see cref="KeySubscription"/> came online and which went offline. A key never appears in both
/// lists.
/// </summary>
/// <param name="CameOnline">The keys that were in no topic and have joined one.</param>
/// <param name="WentOffline">The keys that have left their last topic, after any leave grace.</param>
public sealed record KeyDiff(IReadOnlyList<string> CameOnline, IReadOnlyList<string> WentOffline);
