using System.Text.Json;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Decides what each client of a workload joins and displays. Users are numbered from zero.</summary>
internal sealed class ClientPlans
{
    public const int UsersMax = 10_000;
    public const int PageSize = 50;
    public const int Pages = 20;
    public const int Friends = 200;
    public const int HiddenKeys = 20;

    /// <summary>The most users that join between the server's members at a time. Each shifts all later pages by one row.</summary>
    public const int VisitorsMax = 10;

    // With spread pages, these clients stay near the middle of each page, so that their updates can be timed.
    private const int UpdatersPerPage = 10;

    private readonly HubWorkload _workload;
    private readonly Random _random = new(2);
    private readonly int _roomSize;
    private readonly int[][] _rooms;

    // Users join in an order that is unrelated to the order of their keys.
    private readonly int[] _keyNumbers = [.. Enumerable.Range(0, UsersMax)];
    private readonly int[] _firstPage;

    public ClientPlans(HubWorkload workload)
    {
        _workload = workload;

        // An online list is treated as one room.
        _roomSize = workload.RoomSize ?? UsersMax;
        _rooms = [.. Enumerable.Range(0, UsersMax).Chunk(_roomSize)];
        _random.Shuffle(_keyNumbers);
        _firstPage = [.. Enumerable.Range(0, workload.Users).OrderBy(user => _keyNumbers[user]).Take(PageSize).Order()];
    }

    /// <summary>Users below this number stay joined and update their metas.</summary>
    public int Updaters => _workload.Display == Display.SpreadPages ? Pages * UpdatersPerPage : _workload.Users;

    /// <summary>The key of a member that the server tracks to fill a room.</summary>
    public static string MemberKey(int position) => $"m{position:D7}";

    /// <summary>Different workloads get different topics, so that they can share servers.</summary>
    public static string TopicOf(HubWorkload workload, int room) => $"r{(int)workload.Display}:{workload.Users}:{workload.RoomSize}:{room}";

    /// <summary>Returns a key that sorts at a random position among the server's members.</summary>
    public string VisitorKey(int user) => MemberKey(_random.Next(_roomSize)) + KeyOf(user);

    public ClientPlan For(int user)
    {
        var (topic, room) = (TopicOf(_workload, user / _roomSize), _rooms[user / _roomSize]);
        switch (_workload.Display)
        {
            case Display.ListWithHiddenKeys when user % 10 == 0:
                var hidden = PickOthers(room, user, HiddenKeys);
                return new(topic, KeyOf(user), [.. room.Except(hidden)], UrlQuery: $"?hide={string.Join("&hide=", hidden.Select(KeyOf))}");
            case Display.FirstPage:
                return new(topic, KeyOf(user), _firstPage, PageQuery(topic, offset: 0));
            case Display.Friends:
                var friends = PickOthers(room, user, Friends);
                return new(topic, KeyOf(user), friends, JsonSerializer.Serialize(new { topic, keys = friends.Select(KeyOf) }));
            case Display.SpreadPages:
                var page = user / UpdatersPerPage % Pages;
                var (firstMember, firstUpdater) = (page * (_roomSize / Pages), page * UpdatersPerPage);
                var key = user < Updaters ? MemberKey(firstMember + VisitorsMax) + KeyOf(user) : null;
                return new(topic, key, [.. Enumerable.Range(firstUpdater, UpdatersPerPage)], PageQuery(topic, firstMember + firstUpdater));
            default:
                return new(topic, KeyOf(user), room);
        }
    }

    private static string PageQuery(string topic, int offset) => $$"""{"topic":"{{topic}}","offset":{{offset}},"limit":{{PageSize}}}""";

    private string KeyOf(int user) => $"u{_keyNumbers[user]:D4}";

    private int[] PickOthers(int[] room, int user, int count)
    {
        SortedSet<int> picked = [user];
        while (picked.Count <= count)
            picked.Add(room[_random.Next(room.Length)]);
        picked.Remove(user);
        return [.. picked];
    }
}

/// <param name="Key">Null if the client only opens its view.</param>
/// <param name="DisplayedUsers">The users whose every change the client must receive, in ascending order.</param>
/// <param name="ViewQuery">The view's query as JSON; null for the full list.</param>
internal sealed record ClientPlan(string Topic, string? Key, int[] DisplayedUsers, string? ViewQuery = null, string UrlQuery = "");
