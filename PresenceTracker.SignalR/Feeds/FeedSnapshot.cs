using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>The state of a topic that a group of new subscribers starts with. They share its encoding. Thread-safe.</summary>
/// <param name="fields">Extra fields from <c>IPresenceEnricher</c>, by key.</param>
internal sealed class FeedSnapshot(TopicView view, IReadOnlyDictionary<string, Meta> fields, Func<FeedMessage> encode)
{
    private readonly Lazy<FeedMessage> _state = new(encode);

    public TopicView View => view;

    /// <summary>The encoded state. If the node is short of memory, it can show an earlier version than <see cref="View"/>.</summary>
    public FeedMessage State => _state.Value;

    /// <summary>The state for a client that can receive a large one in chunks.</summary>
    public FeedMessage StreamedState =>
        field ??= PhoenixJson.IsLarger(view, PhoenixJson.BufferedStateBytesMax) ? FeedMessage.ChunkedState(view, fields) : State;

    /// <summary>Returns a snapshot without the keys that must appear offline to one client, with an encoding of its own.</summary>
    public FeedSnapshot Without(HiddenKeys hidden)
    {
        var visible = hidden.Filter(view);
        return new FeedSnapshot(visible, fields, () => FeedMessage.State(visible, fields));
    }
}
