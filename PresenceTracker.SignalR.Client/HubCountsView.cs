using System.Collections.Immutable;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>The sizes of several topics. Create it with <see cref="PresenceHubClient.WatchCounts(IEnumerable{string})"/>.</summary>
public sealed class HubCountsView : HubView
{
    private const int PreviewMax = 10;

    private readonly ViewSelection<RoomCount> _selection;

    internal HubCountsView(Reconciler reconciler, IEnumerable<string> topics, int preview)
        : base(reconciler)
    {
        if (preview is < 0 or > PreviewMax)
            throw new ArgumentOutOfRangeException(nameof(preview), $"Invalid preview {preview}. Expected 0 to {PreviewMax}.");

        Preview = preview;
        _selection = new(reconciler.Views, topic: null, preview, (data, topic) => data.Counts.GetValueOrDefault(topic));
        SetTopics(topics);
    }

    /// <summary>
    /// An immutable snapshot of the counts, by topic. An empty topic has a count of zero, and a topic that the user may not list is absent.
    /// By default, the server updates counts at most once per second.
    /// </summary>
    public ImmutableSortedDictionary<string, RoomCount> Counts => Loop.Read(() => _selection.Values);

    /// <summary>The maximum number of <see cref="RoomCount.Users"/> of each topic.</summary>
    public int Preview { get; }

    private protected override IEnumerable<ViewPart> Parts => _selection.Parts;

    /// <summary>Replaces the topics, without waiting for the server.</summary>
    /// <exception cref="ArgumentException">
    /// A topic is null, empty, longer than 512 bytes or not valid Unicode. The view is unchanged.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The view or the client has been disposed.</exception>
    public void SetTopics(IEnumerable<string> topics) =>
        ChangeQuery(NameLimits.CheckTopics(topics), names => _selection.SetNames(this, names));

    private protected override bool ReadData() => _selection.ReadValues();

    private protected override void Unsubscribe() => _selection.SetNames(this, KeysSubscription.NoKeys);
}

/// <summary>The size of a topic.</summary>
/// <param name="Keys">The number of users.</param>
/// <param name="Metas">The number of their connections, such as tabs and devices.</param>
public sealed record RoomCount(int Keys, int Metas)
{
    /// <summary>The first users of the topic, in the server's sort order. Empty unless the view has a preview.</summary>
    public ImmutableArray<ListedKey> Users { get; init; } = [];
}
