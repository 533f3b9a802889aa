namespace PresenceTracker.EndToEndTests.Host;

/// <summary>Runs the same searches on a Host with ICU and on one without it.</summary>
public sealed class NameSearchTests(NameSearchTests.Hosts hosts, ITestOutputHelper output) : IClassFixture<NameSearchTests.Hosts>
{
    // Letters and digits of many scripts, with their marks.
    private static readonly (int First, int Last)[] Alphabets =
    [
        ('a', 'z'),
        ('A', 'Z'),
        ('0', '9'),
        (0xE0, 0xF6),
        (0x391, 0x3A1),
        (0x410, 0x44F),
        (0x5D0, 0x5EA),
        (0x621, 0x652),
        (0x6A9, 0x6D3),
        (0x905, 0x94D),
        (0xE01, 0xE39),
        (0x10D0, 0x10F0),
        (0x1200, 0x1248),
        (0x3041, 0x3096),
        (0x30A1, 0x30FC),
        (0x4E00, 0x9FA5),
        (0xAC00, 0xD7A3),
        (0xFE8D, 0xFEFC),
        (0xFF21, 0xFF3A),
        (0xFF66, 0xFF9F),
        (0x1D4D0, 0x1D503),
        (0x1F600, 0x1F64F),
        (0x20000, 0x20100),
    ];

    private static readonly string[] Separators = ["", "", "", " ", " ", "-", "_", ".", "'", "’", "\u3000", "\u200C", "\u0301", "・", ", "];

    public static TheoryData<bool> UsesIcu => [true, false];

    [Theory]
    [MemberData(nameof(UsesIcu))]
    public Task Everyday_spellings_find_a_name_by_search_and_by_prefix(bool usesIcu) =>
        AssertFindsAsync(
            usesIcu,
            ["search", "prefix"],
            ("أحمد", "احمد|أحم|إحمد"),
            ("فاطمة", "فاطمه|فاطمة"),
            ("علی", "علي|على"),
            ("إيمان", "ايمان|ایمان"),
            ("آمنة", "امنه"),
            ("مُحَمَّد", "محمد|محـــمد"),
            ("کریم", "كريم"),
            ("مصطفى", "مصطفي|مصطفی"),
            ("مؤمن", "مومن"),
            ("هانئ", "هاني|ہانی"),
            ("\uFEB3\uFE8E\uFEAD\uFE93", "ساره"),
            ("שָׁלוֹם", "שלום|שלומ"),
            ("ज़ोया", "जोया"),
            ("चाँदनी", "चांदनी"),
            ("Ἀθηνᾶ", "αθηνα"),
            ("Пётр", "петр"),
            ("サクラ", "さくら|ｻｸﾗ"),
            ("ｶﾞｸ", "ガク|か\u3099く"),
            ("ＫＥＮ１２", "ken12|ken۱۲"),
            ("𝓢𝓱𝓪𝓭𝓸𝔀", "shadow"),
            ("น้ำฝน", "น้ำ")
        );

    [Theory]
    [MemberData(nameof(UsesIcu))]
    public Task Names_without_spaces_are_found_by_their_parts(bool usesIcu) =>
        AssertFindsAsync(
            usesIcu,
            ["search"],
            ("王小明", "小明|王 小明|明|王小"),
            ("山田\u3000太郎", "山田太郎|太郎|山田太|太郎 山田"),
            ("𠮷野家康", "家康|𠮷野"),
            ("佐藤さくら", "さくら|サクラ|佐藤 さ"),
            ("マイケル・ジャクソン", "ジャクソン|マイケルジャクソン"),
            ("すずきいちろう", "いちろう"),
            ("김민준", "민준|김 민준|민주"),
            ("박 서연", "박서연"),
            ("이훈", "이 훈"),
            ("Amy陈", "陈|amy|陈Amy"),
            ("عبدالرحمن", "عبد الرحمن|الرحمن|رحمن"),
            ("عبد الله", "عبدالله"),
            ("محمدرضا", "محمد رضا"),
            ("सुनील", "सुनिल"),
            ("आनन्द", "आनंद"),
            ("संपत", "सम्पत"),
            ("", "明小|郎太")
        );

    [Theory]
    [MemberData(nameof(UsesIcu))]
    public Task Handles_are_found_by_their_parts_and_without_their_separators(bool usesIcu) =>
        AssertFindsAsync(
            usesIcu,
            ["search"],
            ("DarkKnight42", "knight|42|knight42|dark knight|darkknight|dark_knight|42 dark"),
            ("player1234", "1234|player 12|player1"),
            ("Jean-Pierre", "jeanpierre|jeanp|pierre|JeanPierre"),
            ("xX_SilentWolf_Xx", "silentwolf|wolf|xxsilent"),
            ("DJKhaled", "khaled|dj"),
            ("ТёмныйРыцарь", "рыцарь"),
            ("john.smith", "johnsmith"),
            ("Red Fox", "RedFox"),
            ("bluebird", "blue bird|blue-bird"),
            ("", "night|234|bird|b l|redf")
        );

    [Theory]
    [MemberData(nameof(UsesIcu))]
    public async Task The_whole_name_comes_first_and_then_whole_words(bool usesIcu)
    {
        var martins = Enumerable.Range(100, 100).Select(number => $"Alex{number} Martin").ToList();
        var room = await hosts.FillRoomAsync(usesIcu, [.. martins, "Zoe Mar", "Del Mar", "Mar"]);

        string[] expected = ["Mar", "Del Mar", "Zoe Mar", .. martins[..97]];
        Assert.Equal(expected, await room.FindAsync("search", "mar"));
        Assert.Equal(expected, await room.FindAsync("search", "MAR "));
        Assert.Equal(martins, await room.FindAsync("search", "ma"));
    }

    /// <summary>Each name is among 200 others that match its text too, and half of those with the same whole words.</summary>
    [Theory]
    [MemberData(nameof(UsesIcu))]
    public async Task A_unique_name_in_any_mix_of_scripts_is_the_first_match_of_its_own_text(bool usesIcu)
    {
        var seeds = ReplaySeed.Or(Enumerable.Range(1, 100));
        foreach (var seed in seeds)
        {
            output.WriteLine(ReplaySeed.Command(seed, nameof(NameSearchTests)));
            var name = RandomName(new Random(seed));
            var others = Enumerable.Range(0, 100).SelectMany(number => new[] { $"! {number} {name}", $"! {name}z{number}" });
            var room = await hosts.FillRoomAsync(usesIcu, [.. others, name]);

            Assert.Equal(name, (await room.FindAsync("search", name)).FirstOrDefault());
        }
    }

    // A name starts with a letter, because a text without words selects all keys.
    private static string RandomName(Random random)
    {
        var name = new StringBuilder();
        for (var parts = random.Next(1, 6); parts > 0; parts--)
        {
            var (first, last) = Alphabets[random.Next(Alphabets.Length)];
            name.Append(char.ConvertFromUtf32(first));
            for (var letters = random.Next(5); letters > 0; letters--)
                name.Append(char.ConvertFromUtf32(random.Next(first, last + 1)));
            name.Append(Separators[random.Next(Separators.Length)]);
        }

        return name.ToString();
    }

    /// <param name="cases">Each name, or none, with the texts that find only that name.</param>
    private async Task AssertFindsAsync(bool usesIcu, string[] parameters, params (string Name, string Typed)[] cases)
    {
        var room = await hosts.FillRoomAsync(usesIcu, [.. cases.Select(row => row.Name).Where(name => name != "")]);
        List<string> failures = [];
        foreach (
            var (parameter, name, typed) in from parameter in parameters
            from row in cases
            from typed in row.Typed.Split('|')
            select (parameter, row.Name, typed)
        )
        {
            if (string.Join(", ", await room.FindAsync(parameter, typed)) is var found && found != name)
                failures.Add($"{parameter} '{typed}' found '{found}', not '{name}'.");
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }

    public sealed class Hosts : IAsyncLifetime
    {
        private readonly Dictionary<bool, HostProcess> _byUsesIcu = [];

        public async Task InitializeAsync()
        {
            foreach (var usesIcu in (bool[])[true, false])
                _byUsesIcu[usesIcu] = await StartAsync(usesIcu);
        }

        public Task DisposeAsync() => Task.WhenAll(_byUsesIcu.Values.Select(host => host.DisposeAsync().AsTask()));

        /// <summary>Starts a Host that sorts by name.</summary>
        internal static async Task<HostProcess> StartAsync(bool usesIcu)
        {
            var variables = new Dictionary<string, string> { ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = usesIcu ? "0" : "1" };
            var host = await HostProcess.StartAsync(new HostProcessOptions("--hub-sort-by", "name") { Variables = variables });
            var order = usesIcu ? "with Unicode collation" : "in code point order";
            await Expect.UntilAsync(() => host.Log.Contains(order, StringComparison.Ordinal), $"'{order}' in the log", () => host.Log);
            return host;
        }

        internal async Task<Room> FillRoomAsync(bool usesIcu, string[] names)
        {
            var room = new Room(_byUsesIcu[usesIcu].Http, $"{Guid.NewGuid()}");
            var lines = names.Select(name =>
                JsonSerializer.Serialize(
                    new
                    {
                        topic = room.Topic,
                        key = name,
                        meta = new { name },
                    }
                )
            );
            using var body = new StringContent(string.Join('\n', lines), Encoding.UTF8, "application/x-ndjson");
            using var response = await room.Http.PostAsync("/api/presences?lease=10m", body);
            Assert.Equal(names.Length, (int)(await response.Content.ReadFromJsonAsync<JsonObject>())!["tracked"]!);
            return room;
        }
    }

    internal sealed record Room(HttpClient Http, string Topic)
    {
        public async Task<string[]> FindAsync(string parameter, string text)
        {
            // The text is not last, because Uri drops an escaped space at the end of a URL that has non-ASCII text.
            var path = WebServer.PathOf(Topic, $"presences?{parameter}={Uri.EscapeDataString(text)}&limit=100");
            return [.. (await Http.GetFromJsonAsync<JsonObject>(path))!.Select(entry => entry.Key)];
        }
    }
}
