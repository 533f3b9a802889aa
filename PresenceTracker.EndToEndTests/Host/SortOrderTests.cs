namespace PresenceTracker.EndToEndTests.Host;

/// <summary>Unicode collation needs a Host process, because the tests themselves run with invariant globalization.</summary>
public sealed class SortOrderTests
{
    [Fact]
    public async Task Names_sort_by_Unicode_collation_and_are_found_by_each_of_their_prefixes()
    {
        string[] names =
        [
            "Åsa",
            "Jo 李",
            "Łukasz",
            "Strauß",
            "Zoe",
            "Οδυσσέας",
            "Євген",
            "Іван",
            "Јован",
            "Милан",
            "Юлія",
            "پریسا",
            "مریم",
            "김민준",
            "アキラ",
            "さくら",
            "李明",
        ];
        await using var host = await HostProcess.StartAsync("--hub-sort-by", "name");
        await PutAsync(host, names);

        Assert.Equal(names, await SearchAsync(host, ""));
        foreach (var name in names)
        {
            for (var length = 1; length <= name.Length; length++)
                Assert.Equal([name], await SearchAsync(host, name[..length]));
        }

        foreach (var typed in (string[])["asa", "A\u030A", "LUK", "strauss", "ｚｏ", "ΟΔΥΣΣΕΑΣ", "іВ", "あき", "ｱｷ", "기"])
            Assert.True(await SearchAsync(host, typed) is [_], $"'{typed}' must find one name.");
        Assert.Empty(await SearchAsync(host, new string('\uFDFA', 256)));
        await LogsAsync(host, "with Unicode collation (culture default");
    }

    [Theory]
    [InlineData("0", "with Unicode collation")]
    [InlineData("1", "in code point order")]
    public async Task Names_are_found_as_users_type_them_with_and_without_ICU(string isInvariant, string order)
    {
        string[] korean = ["고은", "곽민", "달님", "닭살", "이서연", "이하늘", "임수"];
        string[] latin = ["Ann", "Jane Doe", "Jean‑Luc", "Karl M. Davis", "D’Arcy", "Məmməd", "O'Neil", "Þór", "Yılmaz", "Zoe"];
        string[] japanese = ["やまだ たろう", "あいa", "あいこ", "うみk", "山田さくら"];
        const string George = "ג\u05F3ורג\u05F3";
        const string Katz = "כ\u05F4ץ";
        const string BenAmi = "בן\u05BEעמי";
        const string Alireza = "علی\u200Cرضا";
        string[] names = [.. latin, .. korean, .. japanese, George, Katz, BenAmi, Alireza, "Saʿid", "Raʾuf", "Wei\u200BChen"];
        var options = new HostProcessOptions("--hub-sort-by", "name")
        {
            Variables = new Dictionary<string, string> { ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = isInvariant },
        };
        await using var host = await HostProcess.StartAsync(options);
        await LogsAsync(host, order);
        await PutAsync(host, names);

        // A Korean keyboard adds each consonant to the previous syllable, until a vowel follows.
        (string Name, string Typed)[] starts =
        [
            ("Yılmaz", "yi|YIL|yıl"),
            ("O'Neil", "O’N|o'n|oʼn|O´N"),
            ("D’Arcy", "d'a"),
            ("Jean‑Luc", "jean-l|jean–l"),
            ("Jane Doe", "jane\u00A0d|\u200Ejane"),
            ("Məmməd", "mem"),
            ("Þór", "tho|þo"),
            ("이서연", "잇|이서|이성|이서여|이서연|이ㅅ|\u110B\u1175\u1109"),
            ("이서연", "잇\u318D|잇\u119E|이성\u11A2|이성\u318D\u318D"),
            ("やまだ たろう", "や|やm|やｍ|やま|やまd|やまだ t|やまだ\u3000たｒ"),
            ("山田さくら", "山田s|山田さk"),
            ("あいa", "あいa"),
            ("あいa あいこ", "あいk|あいky"),
            ("うみk", "うみk"),
            ("", "やM|やma|やmmmm|zoeb|\u318D"),
            (George, "ג'ו|ג\u05F3ו"),
            (Katz, "כ\"ץ"),
            (BenAmi, "בן-ע"),
            ("Saʿid", "sa'i|sa’id"),
            ("Raʾuf", "ra'u"),
            (Alireza, "علیرضا|علی\u200Cر"),
            ("곽민", "곽|곽ㅁ|과"),
            ("닭살", "닭|닭ㅅ"),
            ("달님", "달ㄴ|달니"),
            ("고은 곽민", "ㄱ|고"),
            ("달님 닭살", "달"),
            ("이서연 이하늘 임수", "ㅇ|이"),
        ];
        (string Name, string Typed)[] words =
        [
            ("Jane Doe", "doe|doe, jane|\u3000DOE\t"),
            ("Karl M. Davis", "Karl D|davis m.|karl karl k"),
            ("Ann", "Ann "),
            ("O'Neil", "neil|oneil|o neil"),
            ("Jean‑Luc", "luc|jean luc"),
            (George, "גורג"),
            ("Saʿid", "said"),
            (Alireza, "علی رضا|رضا"),
            ("Wei\u200BChen", "chen|wei chen|weichen"),
            ("", "oe|jane davis"),
        ];
        List<string> failures = [];
        await CheckAsync("prefix", starts);
        await CheckAsync("search", [.. starts, .. words]);

        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.Equal(korean, (await SearchAsync(host, "")).Intersect(korean));

        async Task CheckAsync(string parameter, (string Name, string Typed)[] cases)
        {
            foreach (var (expected, typed) in cases.SelectMany(row => row.Typed.Split('|').Select(typed => (row.Name, typed))))
            {
                if (string.Join(' ', await SearchAsync(host, typed, parameter)) is var found && found != expected)
                    failures.Add($"{parameter} '{typed}' found '{found}', not '{expected}'.");
            }
        }
    }

    [Fact]
    public async Task Turkish_keeps_its_dotless_i_as_a_letter_of_its_own()
    {
        await using var host = await HostProcess.StartAsync("--hub-sort-by", "name", "--hub-sort-culture", "tr-TR");
        await PutAsync(host, "Yiğit", "Yılmaz");

        Assert.Equal(["Yılmaz", "Yiğit"], await SearchAsync(host, ""));
        Assert.Equal(["Yılmaz"], await SearchAsync(host, "YI", "search"));
    }

    [Fact]
    public async Task A_culture_changes_the_order_and_which_letters_match()
    {
        await using var host = await HostProcess.StartAsync("--hub-sort-by", "name", "--hub-sort-culture", "sv-SE");
        await PutAsync(host, "Åsa", "Axel", "Zoe");

        Assert.Equal(["Axel", "Zoe", "Åsa"], await SearchAsync(host, ""));
        Assert.Equal(["Axel"], await SearchAsync(host, "a"));
    }

    [ProgramFact("ldd", "libc-bin")]
    public async Task Without_ICU_the_Host_starts_and_reports_its_order()
    {
        // Linux's loader finds these empty files first, and fails.
        using var folder = new TestFolder();
        foreach (var version in Enumerable.Range(50, 50))
            await File.WriteAllBytesAsync(Path.Combine(folder.FullName, $"libicuuc.so.{version}"), []);
        var options = new HostProcessOptions("--hub-sort-by", "name")
        {
            Variables = new Dictionary<string, string> { ["LD_LIBRARY_PATH"] = folder.FullName },
        };

        await using var host = await HostProcess.StartAsync(options);
        await PutAsync(host, "Åsa", "Axel", "Zoe");

        Assert.Equal(["Åsa", "Axel"], await SearchAsync(host, "a"));
        await LogsAsync(host, "in code point order");
    }

    private static Task LogsAsync(HostProcess host, string text) =>
        Expect.UntilAsync(() => host.Log.Contains(text, StringComparison.Ordinal), $"'{text}' in the log", () => host.Log);

    private static Task PutAsync(HostProcess host, params string[] names) =>
        Task.WhenAll(names.Select(name => host.PutAsync("room", name, "5m", JsonSerializer.Serialize(new { name }))));

    private static async Task<string[]> SearchAsync(HostProcess host, string text, string parameter = "prefix")
    {
        var path = WebServer.PathOf("room", $"presences?limit=50&{parameter}={Uri.EscapeDataString(text)}");
        return [.. (await host.Http.GetFromJsonAsync<JsonObject>(path))!.Select(entry => entry.Key)];
    }
}
