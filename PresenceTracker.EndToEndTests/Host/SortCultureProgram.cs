using System.Globalization;

namespace PresenceTracker.EndToEndTests.Host;

/// <summary>Searches under several sort cultures, and prints each wrong result. It needs ICU.</summary>
internal sealed class SortCultureProgram(Tracker tracker)
{
    public const string Name = "sort-cultures";
    public const string Done = "done";

    private const CompareOptions BaseLettersOnly =
        CompareOptions.IgnoreCase | CompareOptions.IgnoreNonSpace | CompareOptions.IgnoreKanaType | CompareOptions.IgnoreWidth;

    private static readonly string[] Cultures = ["", "ar", "fa", "ur", "hi", "ja", "sv", "tr"];

    // Latin, Arabic, Devanagari and Bengali, kana, and the Arabic presentation forms.
    private static readonly (int First, int Last)[] Scripts =
    [
        (0x41, 0x17F),
        (0x621, 0x6FF),
        (0x904, 0x9FF),
        (0x3041, 0x30FA),
        (0xFB50, 0xFEFC),
    ];

    // A search finds the spellings of both the culture and folding. A prefix follows only the culture if that has rules of its own.
    private static readonly (string Culture, string Name, string Typed, bool BySearch, bool ByPrefix)[] Spellings =
    [
        ("", "\uFDFA", "صلى", true, true),
        ("", "\uFDFA", "صلى الله عليه وسلم", false, true),
        ("", "صلى الله عليه وسلم", "\uFDFA", false, true),
        ("sv", "فاطمة", "فاطمه", true, true),
        ("ar", "عصمة", "عصمت", true, true),
        ("ar", "عصمت", "عصمة", true, true),
        ("ar", "أحمد", "احمد", true, true),
        ("ar", "علی", "علي", true, true),
        ("ar", "فاطمة", "فاطمه", true, false),
        ("ar", "فاطمه", "فاطمة", true, false),
        ("fa", "مسئول", "مسؤول", true, true),
        ("fa", "علی", "علي", true, true),
        ("fa", "فاطمة", "فاطمه", true, true),
        ("fa", "أحمد", "احمد", true, false),
        ("fa", "آرش", "ارش", true, false),
        ("hi", "सुनिल", "सुनील", true, false),
    ];

    public static async Task<int> RunAsync()
    {
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = "akka.loglevel = OFF" });
        var program = new SortCultureProgram(node.Tracker);
        foreach (var culture in Cultures)
            await program.CheckEqualLettersAsync(culture);
        foreach (var (culture, name, typed, bySearch, byPrefix) in Spellings)
            await program.CheckAsync(await program.PageOfAsync(culture, [name]), [name], typed, (bySearch, byPrefix), culture);
        Console.WriteLine(Done);
        return 0;
    }

    /// <summary>Each letter must be found by the first one that ICU equates with it.</summary>
    private async Task CheckEqualLettersAsync(string culture)
    {
        var rules = CultureInfo.GetCultureInfo(culture).CompareInfo;
        var groups = Scripts
            .SelectMany(script => Enumerable.Range(script.First, script.Last - script.First + 1))
            .Select(code => (char)code)
            .Where(char.IsLetter)
            .GroupBy(letter => Convert.ToHexString(rules.GetSortKey($"x{letter}y", BaseLettersOnly).KeyData))
            .Where(group => group.Count() > 1)
            .Select((group, number) => group.Select(letter => $"{number}x{letter}y").ToArray())
            .ToList();
        Assert.InRange(groups.Count, 200, 1_000);

        var page = await PageOfAsync(culture, groups.SelectMany(names => names));
        foreach (var names in groups)
            await CheckAsync(page, names, names[0], expected: (true, true), culture);
    }

    private async Task<ViewQuery> PageOfAsync(string culture, IEnumerable<string> names)
    {
        var topic = $"{Guid.NewGuid()}";
        await tracker.TrackManyAsync([
            .. names.Select(name => new TrackRequest(topic, name, Owner.Connection("c"), Metas.From(new { name }))),
        ]);
        return ViewQuery.ForPage(topic, offset: 0, limit: 100, sortBy: "name").WithCulture(culture);
    }

    private async Task CheckAsync(ViewQuery page, string[] names, string typed, (bool BySearch, bool ByPrefix) expected, string culture)
    {
        var found = (await FindsAllAsync(page.WithSearch(typed)), await FindsAllAsync(page.WithPrefix(typed)));
        if (found != expected)
            Console.WriteLine($"With '{culture}', the search and the prefix '{typed}' find {string.Join(", ", names)}: {found}.");

        async Task<bool> FindsAllAsync(ViewQuery query) =>
            !names.Except((await tracker.ReadViewAsync(query)).Entries.Select(entry => entry.Key)).Any();
    }
}
