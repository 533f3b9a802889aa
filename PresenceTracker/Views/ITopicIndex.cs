namespace PresenceTracker.Views;

/// <summary>An immutable index of one state of a topic.</summary>
internal interface ITopicIndex<out TSelf>
{
    TopicView State { get; }

    static abstract TSelf Of(TopicView state, IndexDefinition definition);

    /// <summary>Returns the index of a later or earlier state of the topic. O(log n) for each changed key.</summary>
    TSelf At(TopicView other, IEnumerable<string> changedKeys);

    /// <summary>Returns an index of only these keys, which must be distinct. Absent keys are left out.</summary>
    TSelf Subset(IEnumerable<string> keys);
}
