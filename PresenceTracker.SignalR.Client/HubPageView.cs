using System.Collections.Immutable;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>A range of a topic's users, for a member list. Create it with <see cref="PresenceHubClient.WatchPage"/>.</summary>
public sealed class HubPageView : HubView
{
    private const int LimitMax = 500;

    // Null after the view has been disposed.
    private HubViewSubscription? _subscription;
    private ListedPage _page = new([], Offset: 0, Total: 0);

    internal HubPageView(Reconciler reconciler, string topic, int offset, int limit)
        : base(reconciler)
    {
        Topic = NameLimits.CheckTopic(topic);
        SetRange(offset, limit);
    }

    /// <summary>The name of the topic.</summary>
    public string Topic { get; }

    /// <summary>An immutable snapshot of <see cref="Users"/>, <see cref="Offset"/> and <see cref="Total"/> from the same moment.</summary>
    public ListedPage Snapshot => Loop.Read(() => _page);

    /// <summary>The users in the range, ordered by key, or first by the meta field in the server's <c>SortBy</c> option.</summary>
    public ImmutableArray<ListedKey> Users => Snapshot.Users;

    /// <summary>The position of the first of <see cref="Users"/>. It changes when the users of a new range have arrived.</summary>
    public int Offset => Snapshot.Offset;

    /// <summary>The number of users in the whole topic. By default, the server updates it at most once per second.</summary>
    public int Total => Snapshot.Total;

    private protected override IEnumerable<(HubViewSubscription Subscription, bool HasResult)> Sources =>
        _subscription is null ? [] : [(_subscription, _subscription.Data?.Query == _subscription.Desired)];

    /// <summary>
    /// Selects another range, without waiting for the server. The previous users stay until the new ones arrive. You can call it for every
    /// scroll event: the client sends only the latest range, at most ten times per second.
    /// </summary>
    /// <param name="offset">The number of users to skip; zero or more.</param>
    /// <param name="limit">The maximum number of users, from 1 to 500.</param>
    /// <exception cref="ArgumentOutOfRangeException">An argument is outside its range. The view is unchanged.</exception>
    /// <exception cref="ObjectDisposedException">The view or the client has been disposed.</exception>
    public void SetRange(int offset, int limit)
    {
        if (offset < 0)
            throw new ArgumentOutOfRangeException(nameof(offset), $"Invalid offset {offset}. Expected zero or more.");
        if (limit is < 1 or > LimitMax)
            throw new ArgumentOutOfRangeException(nameof(limit), $"Invalid limit {limit}. Expected 1 to {LimitMax}.");

        ChangeQuery(() => (_subscription ??= Reconciler.Views.Subscribe(Refresh)).SetQuery(new(Topic, Names: null, offset, limit)));
    }

    private protected override bool ReadData()
    {
        var data = _subscription?.Data;
        var latest = new ListedPage(data?.UsersInPageOrder() ?? [], data?.Query.Offset ?? 0, data?.Total ?? 0);
        if (latest.Offset == _page.Offset && latest.Total == _page.Total && latest.Users.SequenceEqual(_page.Users))
            return false;

        _page = latest;
        return true;
    }

    private protected override void Unsubscribe()
    {
        _subscription?.SetQuery(null);
        _subscription = null;
    }
}

/// <summary>A range of a topic's users.</summary>
/// <param name="Users">The users, in the server's sort order.</param>
/// <param name="Offset">The position of the first of them in the topic, starting at zero.</param>
/// <param name="Total">The number of users in the whole topic.</param>
public sealed record ListedPage(ImmutableArray<ListedKey> Users, int Offset, int Total);
