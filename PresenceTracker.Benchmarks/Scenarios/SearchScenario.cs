using System.Globalization;
using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures whether a search by words depends on the size of the room, and the memory of its index.</summary>
internal sealed class SearchScenario : Scenario
{
    private const int LargeRoom = 1_000_000;
    private const int SmallRoom = 10_000;
    private const int MediumRoom = 200_000;
    private const int Clients = 100;
    private const int Keystrokes = 5_000;
    private const int Rows = 20;

    private static readonly HttpClient Http = new();

    private static readonly (string Name, Func<string[], string> TextOf)[] Kinds =
    [
        ("one letter", name => name[1][..1]),
        ("a surname", name => name[1]),
        ("two words", name => $"{name[0]} {name[1][..2]}"),
    ];

    public override string Name => "search";

    public override string PartOf => "views";

    public override string Title => "Search by words";

    public override string Method =>
        $"""
            This part of `views` can run alone. Members have one of 400 first names and a random surname, and are sorted with ICU.

            - **Keystrokes.** {Clients} hub clients take turns to replace a search that shows {Rows} rows, in rooms without changes. Each text
              comes from a member's name, and goes to one server for each room in turn. Latency is the time until the rows arrive, for
              {Keystrokes:n0} texts of each kind after a warm-up. Two words are a first name and two letters of the surname.
            - **Memory** is the growth of the live heap at the first search. Handles and Chinese names have
              rooms of {MediumRoom:n0}. A third of the handles each have the form of DarkKnight42, dark_knight and knight1234. A Chinese name
              has three characters.

            The run fails if a search gets no result.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress) =>
        [
            .. await MeasureKeystrokesAsync(progress),
            await MeasureIndexAsync(NameKind.Handles, "handle"),
            await MeasureIndexAsync(NameKind.Chinese, "Chinese name"),
        ];

    private static async Task<List<ScenarioLine>> MeasureKeystrokesAsync(Action<string> progress)
    {
        progress("keystrokes");
        await using var large = await MemberListsScenario.StartServerAsync(topics: 1, LargeRoom);
        await using var small = await MemberListsScenario.StartServerAsync(topics: 1, SmallRoom);
        ViewingClient[][] rooms = [await ViewingClient.ConnectAsync(large, Clients), await ViewingClient.ConnectAsync(small, Clients)];

        var heap = await HeapAsync(large);
        var firstSearch = await SearchAsync(rooms[0][0], "a");
        var bytesPerKey = (await HeapAsync(large) - heap) / LargeRoom;

        var names = NamedMembers.Names().Take(SmallRoom).Select(name => name.Split(' ')).ToArray();
        foreach (var (_, textOf) in Kinds)
            await TypeAsync(rooms, names.TakeLast(Keystrokes / 5).Select(textOf));

        List<ScenarioLine> lines = [];
        foreach (var (kind, textOf) in Kinds)
        {
            var times = await TypeAsync(rooms, names.Take(Keystrokes).Select(textOf));
            lines.Add(Percentile(99));
            lines.Add(Percentile(50) with { Targets = [] });

            ScenarioLine Percentile(int percent)
            {
                var (measure, rank) = ($"{kind} in a room of {LargeRoom:n0}, p{percent}", Keystrokes * percent / 100);
                return Ratio(measure, " ms", times[0][rank], $"room of {SmallRoom:n0}:", times[1][rank], ratioMax: 2);
            }
        }

        Array.ForEach([.. rooms[0], .. rooms[1]], client => client.Dispose());
        lines.Add(new($"first search in a room of {LargeRoom:n0}", " s", firstSearch.TotalSeconds, [], []));
        lines.Add(new("word index, memory per key", " B", bytesPerKey, [], [Target.AtMost("B", bytesPerKey, 110)]));
        return lines;
    }

    private static async Task<ScenarioLine> MeasureIndexAsync(NameKind kind, string label)
    {
        await using var server = await MemberListsScenario.StartServerAsync(topics: 1, MediumRoom, kind);
        using var client = (await ViewingClient.ConnectAsync(server, 1))[0];
        var heap = await HeapAsync(server);
        await SearchAsync(client, NamedMembers.Names(kind).First());
        var bytesPerKey = (await HeapAsync(server) - heap) / MediumRoom;
        return new($"word index, memory per {label}", " B", bytesPerKey, [], [Target.AtMost("B", bytesPerKey, 250)]);
    }

    /// <returns>The latencies of each room in milliseconds, in ascending order.</returns>
    private static async Task<double[][]> TypeAsync(ViewingClient[][] rooms, IEnumerable<string> texts)
    {
        var latencies = Array.ConvertAll(rooms, _ => new List<TimeSpan>());
        foreach (var (keystroke, text) in texts.Index())
        {
            foreach (var (room, clients) in rooms.Index())
                latencies[room].Add(await SearchAsync(clients[keystroke % Clients], text));
        }

        return Array.ConvertAll(latencies, times => times.Order().Select(time => time.TotalMilliseconds).ToArray());
    }

    private static async Task<TimeSpan> SearchAsync(ViewingClient client, string search)
    {
        var since = Stopwatch.StartNew();
        await client.WatchAsync(
            view: 1,
            new
            {
                topic = "0",
                limit = Rows,
                search,
            }
        );
        return since.Elapsed;
    }

    private static async Task<double> HeapAsync(HubProcess server) =>
        double.Parse(await Http.GetStringAsync(new Uri(server.Url, "/heap")), CultureInfo.InvariantCulture);

    private static ScenarioLine Ratio(string measure, string unit, double value, string baseline, double baselineValue, double ratioMax) =>
        new(measure, unit, value, [new(baseline, baselineValue)], [Target.AtMost("of the baseline", value / baselineValue, ratioMax)]);
}
