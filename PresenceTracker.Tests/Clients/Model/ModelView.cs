using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Model;

/// <summary>A keys, page or counts view, and the same query computed from complete lists.</summary>
internal sealed class ModelView
{
    private readonly string _topic;
    private string[] _names = [];
    private (int Offset, int Limit) _range;
    private volatile string _shownAtLastEvent = "";

    /// <param name="variant">Selects the kind of view and its first query.</param>
    public ModelView(PresenceHubClient client, string topic, int variant)
    {
        _topic = topic;
        View = (variant % 3) switch
        {
            0 => client.WatchKeys(topic, []),
            1 => client.WatchPage(topic, offset: 0, limit: 1),
            _ => client.WatchCounts([]),
        };
        ChangeQuery(variant / 3);
        View.Changed += () => _shownAtLastEvent = DescribeShown();
    }

    public HubView View { get; }

    public bool IsEmptyQuery => View is not HubPageView && _names.Length == 0;

    public void ChangeQuery(int variant)
    {
        _range = (variant % 3, 1 + (variant % 4));
        (View as HubPageView)?.SetRange(_range.Offset, _range.Limit);
        (View as HubKeysView)?.SetKeys(_names = SubsetOf([.. ModelRun.Users, "me", "newcomer"]));
        (View as HubCountsView)?.SetTopics(_names = SubsetOf(ModelRun.Topics));

        string[] SubsetOf(string[] names) => [.. names.Where((_, bit) => (variant & (1 << bit)) != 0)];
    }

    /// <summary>Checks the view's data, and that a <see cref="HubView.Changed"/> handler has seen it.</summary>
    public void AssertMatches(Dictionary<string, PresenceRoom> rooms)
    {
        var users = rooms[_topic].Keys.Values.ToList();
        var expected = View switch
        {
            HubKeysView => Describe(users.Where(user => _names.Contains(user.Key))),
            HubPageView => $"{_range.Offset} of {users.Count}: {Describe(users.Skip(_range.Offset).Take(_range.Limit))}",
            _ => string.Join(' ', _names.Select(name => KeyValuePair.Create(name, CountOf(rooms[name])))),
        };
        Assert.Equal(expected, DescribeShown());
        Assert.Equal(expected, _shownAtLastEvent);
    }

    private static RoomCount CountOf(PresenceRoom room) => new(room.Count, room.Keys.Values.Sum(user => user.Metas.Length));

    private static string Describe(IEnumerable<ListedKey> users) =>
        string.Join(' ', users.SelectMany(user => user.Metas.Select(meta => $"{user.Key}/{meta.Ref}")));

    private string DescribeShown() =>
        View switch
        {
            HubKeysView keys => Describe(keys.Users.Values),
            HubPageView page => $"{page.Offset} of {page.Total}: {Describe(page.Users)}",
            _ => string.Join(' ', ((HubCountsView)View).Counts),
        };
}
