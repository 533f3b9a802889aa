using System.Diagnostics.Metrics;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>The metrics of this node's topic feeds. Thread-safe.</summary>
internal sealed class FeedMetrics : NodeMeter
{
    private static readonly string[] KindNames = Enum.GetNames<Kind>();

    private readonly Counter<long> _diffs;
    private readonly Counter<long> _encoded;
    private readonly Counter<long> _lagged;
    private readonly Counter<long> _ignored;
    private readonly long[] _sent = new long[KindNames.Length];
    private int _openViews;

    /// <param name="longestQueue">How many messages wait for the slowest connection.</param>
    /// <param name="sortedKeys">How many keys the sort indexes and word indexes hold.</param>
    public FeedMetrics(string node, Func<int> longestQueue, Func<long> sortedKeys)
        : base(node)
    {
        _diffs = Counter("presence.feeds.diffs", "{diff}", "Batches of presence changes prepared for SignalR and socket clients.");
        _encoded = Counter(
            "presence.feeds.encoded",
            "{message}",
            "Presence lists and batches of changes that were serialized for clients."
        );

        // Observable, because it is incremented for each diff on each connection, and a plain field is cheaper than Counter.Add.
        Meter.CreateObservableCounter(
            "presence.feeds.sent",
            SentByKind,
            "{message}",
            "Presence lists and batches of changes that were sent to client connections."
        );
        _lagged = Counter(
            "presence.feeds.lagged",
            "{connection}",
            "Times that presence changes for a slow client were merged because its queue was full."
        );
        _ignored = Counter(
            "presence.socket.ignored",
            "{frame}",
            "Frames from Phoenix or Supabase clients that the server ignored without a reply."
        );
        Gauge(
            "presence.feeds.queued.max",
            longestQueue,
            "{message}",
            "Batches of presence changes in one topic that are queued for the slowest client."
        );
        Gauge("presence.feeds.views", () => Volatile.Read(ref _openViews), "{view}", "Views that clients have open.");
        Gauge("presence.feeds.sorted", sortedKeys, "{key}", "Keys in the indexes that sort pages by a meta field.");
    }

    private enum Kind
    {
        State,
        Diff,
        View,
    }

    public void Published() => _diffs.Add(1, Node);

    public void Encoded(FeedMessage message) => _encoded.Add(1, Node, new("kind", KindNames[(int)KindOf(message)]));

    public void Sent(FeedMessage message) => Interlocked.Increment(ref _sent[(int)KindOf(message)]);

    public void ViewOpened() => Interlocked.Increment(ref _openViews);

    public void ViewClosed() => Interlocked.Decrement(ref _openViews);

    public void Lagged() => _lagged.Add(1, Node);

    public void Ignored() => _ignored.Add(1, Node);

    private static Kind KindOf(FeedMessage message) =>
        message switch
        {
            { ViewId: not null } => Kind.View,
            { IsState: true } => Kind.State,
            _ => Kind.Diff,
        };

    private IEnumerable<Measurement<long>> SentByKind() => KindNames.Select((name, kind) => OfKind(name, Volatile.Read(ref _sent[kind])));
}
