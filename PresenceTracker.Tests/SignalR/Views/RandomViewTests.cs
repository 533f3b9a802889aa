using System.Text.RegularExpressions;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Views;

/// <summary>
/// Mixes joins, updates, leaves, query changes, blocks, invisibility and slow readers on two nodes. After each burst, every client's views
/// must equal their queries computed naively from the test's own record of the presences.
/// </summary>
[Trait(Suite.Name, Suite.Slow)]
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RandomViewTests(ITestOutputHelper output) : ViewTest
{
    private static readonly string[] Topics = [Room, "room:2"];
    private static readonly string?[] Roles = [null, "admin", "agent", "agent2"];
    private static readonly string[] Names = ["", "A", "an", "Änn", "Ann-Marie Berg", "ann-marie Adler", "Bo", "bob"];
    private static readonly string[] Syllables = ["an", "Än", "AL", "a", "bo", "Be", "c"];
    private static readonly string[] Separators = [" ", "-", ", ", "  "];

    private readonly Dictionary<TrackedId, Tracked> _presences = [];
    private readonly Dictionary<(ViewClient Client, string Id), Func<string>> _expectedViews = [];
    private readonly List<ViewClient> _clients = [];
    private readonly List<HubApp> _nodes = [];
    private Random _random = null!;
    private string[] _keys = [];
    private bool _isSorted;
    private bool _isGrouped;
    private bool _isSearched;

    public static TheoryData<int> Seeds => [.. ReplaySeed.Or(LongTests.AreOn ? [1, 2, 3, 4, 6] : [1, 2])];

    public static TheoryData<int> SearchSeeds => [.. ReplaySeed.Or(LongTests.AreOn ? [1, 2, 3] : [1, 3])];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Client_views_equal_their_queries_after_random_histories(int seed)
    {
        (_isSorted, _isGrouped) = (seed % 2 == 0, seed % 5 != 1);

        // A small topic often becomes empty. A large one needs several levels in the tree that stores its keys.
        await RunAsync(seed, keys: seed % 4 < 2 ? 5 : 150);
    }

    [Theory]
    [MemberData(nameof(SearchSeeds))]
    public async Task Searches_equal_a_plain_filter_of_random_names_after_random_histories(int seed)
    {
        (_isSorted, _isGrouped, _isSearched) = (true, seed % 5 != 1, true);

        // In the large topic, a short search has more than 100 matches.
        await RunAsync(seed, keys: seed % 3 == 0 ? 20 : 1_000);
    }

    private static string[] WordsOf(string text) => text.Split([' ', '-', ','], StringSplitOptions.RemoveEmptyEntries);

    private static string[] PartsOf(string text) =>
        [.. Regex.Matches(text, @"\p{Lu}?\p{Ll}+|\p{Lu}+(?!\p{Ll})").Select(part => part.Value)];

    private static string Fold(string text) => text.Replace('Ä', 'A').ToLowerInvariant();

    /// <returns>The lower the better; null if the key does not match.</returns>
    private static int? RankOf(IEnumerable<Tracked> devices, string search)
    {
        var (typed, parts, lowest) = (WordsOf(search), PartsOf(search), LowestValueOf(devices));
        var name = devices
            .Where(device => SortValueOf(device.Rank) == lowest)
            .Select(device => device.Rank as string)
            .Min(StringComparer.Ordinal);
        var derived =
            from compound in (name ?? "").Split(' ').Select(PartsOf)
            from part in compound.Index()
            from word in new[] { part.Item, string.Concat(compound[part.Index..]) }
            select word;
        var words = WordsOf(name ?? "").Concat(derived).Select(Fold).ToList();
        var typedCount = typed.Select(Fold).Distinct().Count();
        var hasOverlap = typed.Any(text => typed.Count(other => Fold(other).StartsWith(Fold(text), StringComparison.Ordinal)) > 1);

        // A joined word stands for its first part.
        var separate = words.Distinct().Where(word => !words.Exists(rest => words.Contains(word + rest))).ToList();
        return typed.Length == 0 ? 0
            : lowest == SortValueOf(search) ? 0
            : lowest == SortValueOf(search.Trim()) ? 1
            : typedCount == typed.Length && typed.All(IsWord) ? 2
            : hasOverlap && BeginDifferentWords(typed, separate) ? 3
            : typed.All(BeginsWord) ? 4
            : string.Concat(parts) is { Length: >= 4 } joined && BeginsWord(joined) ? 5
            : parts.Length > typed.Length && parts[..^1].All(IsWord) && BeginsWord(parts[^1]) ? 6
            : null;

        bool IsWord(string text) => words.Contains(Fold(text));

        bool BeginsWord(string text) => words.Exists(word => word.StartsWith(Fold(text), StringComparison.Ordinal));
    }

    private static bool BeginDifferentWords(string[] typed, List<string> words) =>
        typed is []
        || words.Exists(word =>
            word.StartsWith(Fold(typed[0]), StringComparison.Ordinal)
            && BeginDifferentWords(typed[1..], words.FindAll(other => other != word))
        );

    private async Task RunAsync(int seed, int keys)
    {
        output.WriteLine(ReplaySeed.Command(seed, nameof(RandomViewTests)));
        _random = new Random(seed);
        _keys = [.. Enumerable.Range(0, keys).Select(number => $"user{number}")];
        await StartClusterAsync();
        for (var burst = 0; burst < 25; burst++)
        {
            for (var steps = _random.Next(1, 60); steps > 0; steps--)
                await RandomStepAsync();

            _clients.OfType<PausableViewClient>().ToList().ForEach(client => client.Resume());
            foreach (var ((client, id), expected) in _expectedViews)
                await client[id].UntilAsync(expected, withRefs: true);
        }

        var frames = _expectedViews.Keys.SelectMany(view => view.Client[view.Id].Frames).ToList();
        output.WriteLine(
            $"[figure] {_expectedViews.Count} views, {frames.Count} frames, {frames.Count(frame => (bool?)frame["hasMore"] == true)} with more"
        );
    }

    private static string Describe(IEnumerable<IGrouping<string, Tracked>> rows) =>
        string.Join(' ', rows.Select(row => $"{row.Key}({string.Join(',', row.Select(presence => presence.Ref).Order())})"));

    private static string SortValueOf(object? rank) =>
        rank switch
        {
            int number => $"0{number + 500}",
            string name => "1" + Fold(name),
            _ => "2",
        };

    private static string LowestValueOf(IEnumerable<Tracked> devices) =>
        devices.Select(device => SortValueOf(device.Rank)).Min(StringComparer.Ordinal)!;

    private static string? GroupOf(IEnumerable<Tracked> devices) => devices.Select(device => device.Role).Min(StringComparer.Ordinal);

    private async Task StartClusterAsync()
    {
        for (var node = 0; node < 2; node++)
        {
            _nodes.Add(await StartAsync(Configure, _nodes.FirstOrDefault()));
            _clients.Add(await ConnectAsync(_nodes[node], $"hub{node}", usesMessagePack: node == 1));
            _clients.Add(DisposeAfterTest(new PausableViewClient(_nodes[node], $"slow{node}")));
        }

        for (var count = 0; count < _keys.Length; count++)
            await TrackOrUpdateAsync();
        foreach (var client in _clients)
            await ChangeQueryAsync(client);

        void Configure(PresenceHubOptions options) =>
            (options.SortBy, options.GroupBy, options.DiffWindowPerConnection) = (
                _isSorted ? "rank" : null,
                _isGrouped ? "role" : null,
                TimeSpan.FromMilliseconds(1)
            );
    }

    private Task RandomStepAsync()
    {
        var client = Pick(_clients);
        if (client is PausableViewClient slow && _random.Next(8) == 0)
            slow.Pause();

        return _random.Next(20) switch
        {
            < 2 => ChangeQueryAsync(client),
            < 3 => ChangeBlocksAsync(client),
            < 4 when client is HubViewClient hub => JoinAsync(hub),
            < 6 when PickServerTracked() is { } id => ToggleInvisibleAsync(id),
            < 12 when PickServerTracked() is { } id => LeaveAsync(id),
            _ => TrackOrUpdateAsync(),
        };
    }

    private async Task TrackOrUpdateAsync()
    {
        var id = new TrackedId(Pick(Topics), Pick(_keys), _random.Next(2));
        var role = Pick(Roles);
        object? rank = _random.Next(6) switch
        {
            > 1 when _isSearched => RandomText(),
            0 => null,
            < 3 => _random.Next(-10, 20),
            _ => Pick(Names),
        };
        var result = await _nodes[id.Node].Tracker.TrackOrUpdateAsync(id.Topic, id.Key, id.Owner, new { rank, role });
        _presences[id] = new Tracked(result.Ref!, rank, role, IsInvisible: _presences.GetValueOrDefault(id)?.IsInvisible == true);
    }

    private async Task JoinAsync(HubViewClient client)
    {
        var (rank, isInvisible) = (_random.Next(-10, 20), _random.Next(2) == 0);
        Access.IsInvisible[client.User] = isInvisible;
        var joined = await client.Connection.InvokeAsync<string>("TrackPresence", Room, client.User, new { rank }).InTime();
        _presences[new(Room, client.User, Node: 0)] = new Tracked(joined, rank, Role: null, isInvisible);
    }

    private async Task ToggleInvisibleAsync(TrackedId id)
    {
        var isInvisible = !_presences[id].IsInvisible;
        var result = await _nodes[id.Node].Tracker.SetInvisibleAsync(id.Topic, id.Key, id.Owner, isInvisible);
        _presences[id] = _presences[id] with { Ref = result.Ref!, IsInvisible = isInvisible };
    }

    private Task LeaveAsync(TrackedId id)
    {
        _presences.Remove(id);
        return _nodes[id.Node].Tracker.UntrackAsync(id.Topic, id.Key, id.Owner);
    }

    private Task ChangeBlocksAsync(ViewClient client)
    {
        Access.HiddenKeysByViewer[client.User] = _random.Next(3) switch
        {
            0 => [],
            1 => RandomKeys(),

            // The server counts incrementally for a long list.
            _ => [.. RandomKeys(), .. Enumerable.Range(0, 100).Select(number => $"offline{number}")],
        };
        return Pick(_nodes).Tracker.ReauthorizeAsync(client.User);
    }

    private Task ChangeQueryAsync(ViewClient client)
    {
        var (id, topic, keys) = ($"view{_random.Next(5)}", Pick(Topics), RandomKeys());
        var (offset, limit) = (_random.Next(2) * _random.Next(_keys.Length / 2), _random.Next(1, 12));
        var prefix = _isSorted && _random.Next(_isSearched ? 8 : 2) == 0 ? Pick(Names) : "";
        var search = _isSearched && RandomText() is var text ? text[.._random.Next(Math.Min(text.Length, 9) + 1)] : "";
        var group = _isGrouped && _random.Next(2) == 0 ? Pick(Roles) : null;
        var (anchor, anchorRow) = _random.Next(4) == 0 ? (Pick(_keys), _random.Next(limit)) : default((string?, int?));
        var preview = _random.Next(1, 11);
        if (prefix != "" || group is not null || _isSearched)
            offset /= _isSearched ? 5 : 10;

        (object Query, Func<string> Expected) view = _random.Next(_isSearched ? 3 : 0, 7) switch
        {
            0 => (new { topic, keys }, () => Describe(Visible(topic).Where(row => keys.Contains(row.Key)))),
            1 => (Counts(Topics), () => string.Join(' ', Topics.Select(ExpectedCount))),
            2 => (new { topics = Topics, preview }, () => string.Join(' ', Topics.Select(ExpectedPreview))),
            _ => (
                new
                {
                    topic,
                    offset,
                    limit,
                    prefix,
                    search,
                    group,
                    anchor,
                    anchorRow,
                },
                ExpectedPage
            ),
        };
        _expectedViews[(client, id)] = view.Expected;
        return client.WatchAsync(id, view.Query);

        string ExpectedCount(string counted) => $"{counted}={Visible(counted).Count()}/{Visible(counted).Sum(row => row.Count())}";

        string ExpectedPreview(string counted) => $"{ExpectedCount(counted)}[{Describe(Sorted(counted).Take(preview))}]";

        string ExpectedPage()
        {
            var matchesMax = WordsOf(search).Length > 0 ? 100 : int.MaxValue;
            var found = Sorted(topic)
                .Select(row => (Row: row, Rank: RankOf(row, search)))
                .Where(match => match.Rank is not null)
                .OrderBy(match => match.Rank)
                .Select(match => match.Row)
                .Where(row => prefix == "" || LowestValueOf(row).StartsWith(SortValueOf(prefix), StringComparison.Ordinal))
                .ToList();
            var matches = found.FindAll(row => group is null || GroupOf(row) == group);
            var shown = matches.Take(matchesMax).ToList();
            var groups = found
                .Take(matchesMax)
                .Union(shown)
                .Select(GroupOf)
                .OfType<string>()
                .Order(StringComparer.Ordinal)
                .CountBy(role => role);

            // Where an anchored page ends up depends on how the changes were batched, so it is checked at the offset that it reports.
            var rows = shown.Skip(anchor is null ? offset : client[id].Offset ?? 0).Take(limit);
            return $"{Describe(rows)} of {shown.Count}{(matches.Count > matchesMax ? "+" : "")}"
                + string.Concat(_isGrouped ? groups.Select(count => $" {count.Key}:{count.Value}") : []);
        }

        IEnumerable<IGrouping<string, Tracked>> Sorted(string listed) =>
            _isSorted ? Visible(listed).OrderBy(LowestValueOf, StringComparer.Ordinal) : Visible(listed);

        IEnumerable<IGrouping<string, Tracked>> Visible(string listed) =>
            _presences
                .Where(presence => presence.Key.Topic == listed && !presence.Value.IsInvisible)
                .GroupBy(presence => presence.Key.Key, presence => presence.Value)
                .ExceptBy(Access.HiddenKeysByViewer.GetValueOrDefault(client.User, []), row => row.Key)
                .OrderBy(row => row.Key, StringComparer.Ordinal);
    }

    private TrackedId? PickServerTracked() =>
        _presences.Keys.Where(id => _keys.Contains(id.Key)).ToList() is { Count: > 0 } ids ? Pick(ids) : null;

    private string RandomText() =>
        string.Concat(
            Enumerable
                .Range(0, _random.Next(1, 4))
                .Select(_ => string.Concat(_random.GetItems(Syllables, _random.Next(1, 4))) + Pick(Separators))
        );

    private string[] RandomKeys() => _random.GetItems(_keys, _random.Next(1 + (_keys.Length / 2)));

    private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    private sealed record Tracked(string Ref, object? Rank, string? Role, bool IsInvisible);

    private sealed record TrackedId(string Topic, string Key, int Node)
    {
        public Owner Owner => Owner.Connection($"device{Node}");
    }
}
