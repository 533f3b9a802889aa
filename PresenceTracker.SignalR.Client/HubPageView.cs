using System.Collections.Immutable;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>A range of users. Create it with <see cref="PresenceHubClient.WatchPage(string, PresencePageQuery)"/>.</summary>
public sealed class HubPageView : HubView
{
    private const int LimitMax = 500;
    private const int TextLengthMax = 256;
    private const int GroupLengthMax = 128;

    // Null after the view has been disposed.
    private HubViewSubscription? _subscription;
    private ListedPage _page = new([], Offset: 0, Total: 0);

    internal HubPageView(Reconciler reconciler, string topic, PresencePageQuery query)
        : base(reconciler)
    {
        Topic = NameLimits.CheckTopic(topic);
        SetQuery(query);
    }

    /// <summary>The name of the topic.</summary>
    public string Topic { get; }

    /// <summary>An immutable snapshot of the users, the offset, the total and the groups from the same moment.</summary>
    public ListedPage Snapshot => Loop.Read(() => _page);

    /// <summary>The users in the range, ordered by key, or first by the meta field in the server's <c>SortBy</c> option.</summary>
    public ImmutableArray<ListedKey> Users => Snapshot.Users;

    /// <summary>The position of the first of <see cref="Users"/>. It changes when the users of a new range have arrived.</summary>
    public int Offset => Snapshot.Offset;

    /// <summary>The number of users that match the query. By default, the server updates it at most once per second.</summary>
    public int Total => Snapshot.Total;

    /// <inheritdoc cref="ListedPage.HasMore"/>
    public bool HasMore => Snapshot.HasMore;

    /// <inheritdoc cref="ListedPage.Groups"/>
    public ImmutableSortedDictionary<string, int> Groups => Snapshot.Groups;

    private protected override IEnumerable<ViewPart> Parts =>
        _subscription is null ? [] : [_subscription.AsPart(hasResult: _subscription.Data?.Query == _subscription.Desired)];

    /// <summary>
    /// Selects another range, without waiting for the server. The previous users stay until the new ones arrive. You can call it for every
    /// scroll event: the client sends only the latest range, at most ten times per second. The rest of the query stays.
    /// </summary>
    /// <param name="offset">The number of users to skip; zero or more.</param>
    /// <param name="limit">The maximum number of users, from 1 to 500.</param>
    /// <exception cref="ArgumentOutOfRangeException">An argument is outside its range. The view is unchanged.</exception>
    /// <exception cref="ObjectDisposedException">The view or the client has been disposed.</exception>
    public void SetRange(int offset, int limit)
    {
        CheckRange(offset, limit);
        ChangeQuery((offset, limit), range => Request(_subscription!.Desired!.Page! with { Offset = range.offset, Limit = range.limit }));
    }

    /// <summary>Replaces the whole query, in the same way as <see cref="SetRange"/>. You can call it for every keystroke.</summary>
    /// <exception cref="ArgumentException">A member of the query is outside its range. The view is unchanged.</exception>
    /// <exception cref="ObjectDisposedException">The view or the client has been disposed.</exception>
    public void SetQuery(PresencePageQuery query)
    {
        if (query is null)
            throw new ArgumentNullException(nameof(query));

        CheckRange(query.Offset, query.Limit);
        CheckLength("prefix", query.Prefix, TextLengthMax);
        CheckLength("search", query.Search, TextLengthMax);
        CheckLength("group", query.Group, GroupLengthMax);
        ChangeQuery(query, Request);
    }

    private protected override bool ReadData()
    {
        var latest = _subscription?.Data?.ToPage() ?? new([], Offset: 0, Total: 0);

        // Record equality compares an ImmutableArray by reference, so the users are compared separately, item by item.
        if (latest with { Users = _page.Users } == _page && latest.Users.SequenceEqual(_page.Users))
            return false;

        _page = latest;
        return true;
    }

    private protected override void Unsubscribe()
    {
        _subscription?.SetQuery(null);
        _subscription = null;
    }

    private static void CheckRange(int offset, int limit)
    {
        if (offset < 0)
            throw new ArgumentOutOfRangeException(nameof(offset), $"Invalid offset {offset}. Expected zero or more.");
        if (limit is < 1 or > LimitMax)
            throw new ArgumentOutOfRangeException(nameof(limit), $"Invalid limit {limit}. Expected 1 to {LimitMax}.");
    }

    // Checked here, because SignalR closes the connection if pasted text exceeds its message size.
    private static void CheckLength(string name, string? text, int lengthMax)
    {
        if (text?.Length > lengthMax)
            throw new ArgumentException($"Invalid {name} of {text.Length} characters. Expected at most {lengthMax}.");
    }

    private void Request(PresencePageQuery query) =>
        (_subscription ??= Reconciler.Views.Subscribe(Refresh)).SetQuery(new(Topic, Names: null, query));
}

/// <summary>A range of a topic's users.</summary>
/// <param name="Users">The users, in the server's sort order.</param>
/// <param name="Offset">The position of the first of them in the topic, starting at zero.</param>
/// <param name="Total">The number of users in the topic that match the query; at most 100 for a search.</param>
public sealed record ListedPage(ImmutableArray<ListedKey> Users, int Offset, int Total)
{
    internal static readonly ImmutableSortedDictionary<string, int> NoGroups = ImmutableSortedDictionary.Create<string, int>(
        StringComparer.Ordinal
    );

    /// <summary>Whether a <see cref="PresencePageQuery.Search"/> has reached a limit, so that further users can match.</summary>
    public bool HasMore { get; init; }

    /// <summary>The number of matches in each group. Empty unless the server has the <c>GroupBy</c> option.</summary>
    public ImmutableSortedDictionary<string, int> Groups { get; init; } = NoGroups;
}
