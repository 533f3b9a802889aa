using System.Reflection;
using System.Text.RegularExpressions;
using Akka.Configuration.Hocon;
using PresenceTracker.Configuration.Hocon;

namespace PresenceTracker.Tests.Library.Configuration;

public sealed class HoconDocumentTests(ITestOutputHelper output) : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("hocon").FullName;

    public static TheoryData<string> Texts => [.. Files().Keys];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [MemberData(nameof(Texts))]
    public void Valid_HOCON_yields_the_same_values_as_in_Akka(string name)
    {
        var text = Files()[name];

        // We may return more values: Akka.NET drops a substituted section that is followed by one in braces.
        Assert.Equal([], ValuesOf(ConfigurationFactory.ParseString(text).Root, "").Except(ValuesOf(Read(text).Root, "")));
    }

    [Theory]
    [InlineData(
        "akka { a = x y  z, b = \"x\"y, c = [1, 2] [3], d = \"\"\"say \"so\" \\d\"\"\" }",
        "akka.a=x y  z",
        "akka.b=xy",
        "akka.c=1",
        "akka.c=2",
        "akka.c=3",
        "akka.d=say \"so\" \\d"
    )]
    [InlineData("akka { a { b = 1, c = 2 }, a { b = 3 }, a.d = 4 }", "akka.a.b=3", "akka.a.c=2", "akka.a.d=4")]
    [InlineData(
        "akka { a { b = 1 }, d = ${akka.a} { c = 2 }, e = [${akka.a.b}, ${?akka.none}, 2], a = ${?akka.none} }",
        "akka.a.b=1",
        "akka.d.b=1",
        "akka.d.c=2",
        "akka.e=1",
        "akka.e=2"
    )]
    [InlineData("akka.\"/user/*\".router = x, akka.b { c = 1 } akka.d = 2", "akka./user/*.router=x", "akka.b.c=1", "akka.d=2")]
    public void Concatenations_merges_and_substitutions_are_parsed(string text, params string[] values) =>
        Assert.Equal(values, ValuesOf(Read(text).Root, ""));

    [Fact]
    public void Single_quotes_around_special_characters_are_reported_with_their_line()
    {
        List<ConfigurationFault> faults = [];
        HoconDocument.Parse(
            """
            presence {
              seeds = ['a:1', '[::1]:2'], shards = 8
              token = '0123456789abcdef==' # secret
              cluster-name = 'tis ours, leave-grace = '5 s'
            }
            """,
            "node.conf",
            faults
        );

        const string allowed = "(hidden): expected double quotes, because HOCON treats single quotes as part of the text";
        Assert.Equal(
            [$"node.conf, line 2: presence.seeds = {allowed}", $"node.conf, line 3: presence.token = {allowed}"],
            faults.Select(fault => $"{fault}")
        );
        Assert.Equal(
            ["presence.cluster-name='tis ours", "presence.leave-grace='5 s'"],
            ValuesOf(Read("presence { cluster-name = 'tis ours, leave-grace = '5 s' }").Root, "")
        );
    }

    [Fact]
    public void Includes_are_relative_to_the_file_and_must_not_be_circular()
    {
        var (first, second) = (Path.Combine(_folder, "a.conf"), Path.Combine(_folder, "b.conf"));
        File.WriteAllText(first, "include \"b.conf\"\npresence { limits { include file(\"b.conf\") }, shards = 5 }");
        File.WriteAllText(second, "presence.shards = 3, presence.subscriber-queue = 7");
        List<ConfigurationFault> faults = [];
        var document = HoconDocument.Load(first, faults);

        Assert.Empty(faults);
        Assert.Equal(("5", "7"), (document.Config.GetString("presence.shards"), document.Config.GetString("presence.subscriber-queue")));
        Assert.Equal($"{second}, line 1", document.SourceOf("presence.subscriber-queue"));

        File.WriteAllText(second, "include \"a.conf\"");
        HoconDocument.Load(first, faults);
        Assert.Equal(
            $"{second}, line 1: Hocon = include {first}: expected at most 16 included files, without circular includes",
            $"{faults[0]}"
        );
    }

    [Fact]
    public void A_substitution_in_an_included_file_searches_its_section_and_then_the_root()
    {
        var file = Path.Combine(_folder, "a.conf");
        File.WriteAllText(file, "shards = 4, akka.name = blue, presence { include \"b.conf\" }");
        File.WriteAllText(
            Path.Combine(_folder, "b.conf"),
            "limits.key = 100 b, limits.owner = ${limits.key}, shards = ${shards}, cluster-name = ${akka.name}, limits { include \"c.conf\" }"
        );
        File.WriteAllText(Path.Combine(_folder, "c.conf"), "topic = ${key}");
        List<ConfigurationFault> faults = [];

        var config = HoconDocument.Load(file, faults).Config;

        Assert.Empty(faults);
        Assert.Equal(
            [
                "presence.limits.key=100 b",
                "presence.limits.owner=100 b",
                "presence.limits.topic=100 b",
                "presence.shards=4",
                "presence.cluster-name=blue",
            ],
            ValuesOf(config.Root, "").Where(value => value.StartsWith("presence.", StringComparison.Ordinal))
        );
    }

    [Fact]
    public void A_comment_can_be_saved_in_any_encoding()
    {
        var file = Path.Combine(_folder, "latin.conf");
        File.WriteAllBytes(file, Encoding.Latin1.GetBytes("# für uns\npresence.shards = 4"));
        List<ConfigurationFault> faults = [];

        Assert.Equal("4", HoconDocument.Load(file, faults).Config.GetString("presence.shards"));
        Assert.Empty(faults);
    }

    [Fact]
    public void A_top_level_key_is_rejected_only_if_it_looks_like_a_mistake()
    {
        Assert.Equal([], FaultsOf("mine { a = 1 }, presence.shards = 8"));
        Assert.Equal(["aka", "limits", "mine"], FaultsOf("mine { shards = 1 }, limits { a = 1 }, aka.loglevel = DEBUG").Order());
        Assert.Equal([], FaultsOf("mine { type = PinnedDispatcher }, presence.dispatcher = mine"));
        Assert.Equal([], FaultsOf("mine = 8, presence.shards = ${mine}"));
        Assert.Equal([], FaultsOf("mine { a = 1 }, akka.extensions = [\"Mine, Mine\"]"));
    }

    /// <summary>An application's actor system can have any other section.</summary>
    [Theory]
    [InlineData("chat { a = 1 }\npresents { b = 1 }\nPetabridge.cmd.port = 1")]
    [InlineData("Presence.shards = 4", "Presence")]
    [InlineData("presense.shards = 4", "presense")]
    public void An_application_system_rejects_only_misspellings_of_the_presence_section(string hocon, params string[] keys)
    {
        List<ConfigurationFault> faults = [];
        PresenceSettings.Read(ConfigurationFactory.ParseString(hocon), faults);

        Assert.Equal(keys, faults.Select(fault => fault.Key));
    }

    // Exponential substitutions, extreme nesting, self-references and unclosed quotes.
    [Fact]
    public void Pathological_input_is_rejected_with_a_bounded_number_of_errors()
    {
        var names =
            string.Join(
                '\n',
                Enumerable.Range(0, 30).Select(i => $"akka.a{i} = [{string.Join(", ", Enumerable.Repeat($"${{akka.a{i + 1}}}", 10))}]")
            ) + "\nakka.a30 = x";
        var texts =
            string.Join('\n', Enumerable.Range(0, 60).Select(i => $"akka.a{i} = ${{akka.a{i + 1}}}${{akka.a{i + 1}}}"))
            + "\nakka.a60 = xxxxxxxxxxx";
        string[] inputs =
        [
            names,
            texts,
            new string('{', 100_000),
            "akka.a = " + new string('[', 100_000),
            new string('}', 100_000),
            "akka { a { b = ${akka} } }",
            "akka.a = \"" + new string('\n', 100_000),
            string.Concat(Enumerable.Repeat("akka.a = \"x\n", 10_000)),
        ];

        Assert.All(inputs, text => Assert.InRange(FaultsOf(text).Length, 1, 50));
    }

    [Fact]
    public void An_oversized_file_is_rejected_without_being_read_in_full()
    {
        var file = Path.Combine(_folder, "long.conf");
        File.WriteAllText(file, new string('#', HoconDocument.LengthMax));
        List<ConfigurationFault> faults = [];
        HoconDocument.Load(file, faults);
        Assert.Empty(faults);

        File.AppendAllText(file, new string('#', 20 * HoconDocument.LengthMax));
        var start = Stopwatch.GetTimestamp();
        var before = GC.GetAllocatedBytesForCurrentThread();
        HoconDocument.Load(file, faults);
        output.WriteLine($"refused after {Stopwatch.GetElapsedTime(start).TotalMilliseconds:0.0} ms");

        Assert.EndsWith(
            "(The file exceeds the limit of 524288 characters.): expected a readable file",
            $"{Assert.Single(faults)}",
            StringComparison.Ordinal
        );
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 4 * HoconDocument.LengthMax);
    }

    private static string[] FaultsOf(string text)
    {
        List<ConfigurationFault> faults = [];
        HoconDocument.Parse(text, "text", faults);
        return [.. faults.Select(fault => fault.Key)];
    }

    private static Config Read(string text)
    {
        List<ConfigurationFault> faults = [];
        var document = HoconDocument.Parse(text, "text", faults);
        Assert.Empty(faults);
        return document.Config;
    }

    private static Dictionary<string, string> Files()
    {
        var texts = Directory
            .GetFiles(Path.Combine(Repository.Root, "config"), "*.conf")
            .ToDictionary(file => Path.GetFileName(file), File.ReadAllText);
        texts["reference.conf"] = ReferenceSetting.Text;
        foreach (var page in Docs.Manual.Pages)
        {
            foreach (var (index, block) in Regex.Matches(Repository.Read(page), "```hocon\n(.*?)```", RegexOptions.Singleline).Index())
            {
                texts[$"{Path.GetFileName(page)} {index + 1}"] = block.Groups[1].Value;
            }
        }

        texts["escapes"] = """"akka { a = "b\\c\u00e9\/", d = """e\\f "g" """ }"""";
        foreach (
            var assembly in (Assembly[])
                [typeof(Config).Assembly, typeof(Akka.Remote.RemoteSettings).Assembly, typeof(Akka.Cluster.Cluster).Assembly]
        )
        {
            foreach (
                var name in assembly.GetManifestResourceNames().Where(name => name.EndsWith(".conf", StringComparison.OrdinalIgnoreCase))
            )
            {
                using var reader = new StreamReader(assembly.GetManifestResourceStream(name)!);
                texts[name] = reader.ReadToEnd();
            }
        }

        return texts;
    }

    private static IEnumerable<string> ValuesOf(HoconValue value, string path) =>
        value.IsObject()
            ? value.GetObject().Items.SelectMany(item => ValuesOf(item.Value, path.Length == 0 ? item.Key : $"{path}.{item.Key}"))
        : value.IsString() ? [$"{path}={value.GetString()}"]
        : value.GetArray() is { Count: > 0 } items ? items.SelectMany(item => ValuesOf(item, path))
        : [$"{path}=[]"];
}
