using System.IO.Compression;
using System.Net.Http.Headers;
using System.Reflection.Metadata;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>Checks the contents of the NuGet packages, and builds and runs the programs in their READMEs.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class PackageTests(PackageFolder packages)
{
    private static readonly string[] Packages =
    [
        "PresenceTracker.Protocol",
        "PresenceTracker",
        "PresenceTracker.SignalR",
        "PresenceTracker.SignalR.Client",
        "PresenceTracker.Blazor",
        "PresenceTracker.Blazor.Client",
        "PresenceTracker.AkkaHosting",
        "PresenceTracker.Sqlite",
        "PresenceTracker.PostgreSql",
        "PresenceTracker.Redis",
    ];

    private static readonly Guid EmbeddedSource = new("0E8A571B-6926-466E-B4AD-8AB04611F5FE");

    private string _packed = "";

    [Fact]
    public async Task Packages_contain_assemblies_docs_symbols_and_repository_metadata()
    {
        _packed = await packages.PackedAsync();
        foreach (var package in Packages)
        {
            Assert.Empty(
                new[] { $"lib/net11.0/{package}.dll", $"lib/net11.0/{package}.xml", "README.md" }.Except(FilesIn(package, "nupkg"))
            );
            Assert.Contains($"lib/net11.0/{package}.pdb", FilesIn(package, "snupkg"));
            Assert.Empty(DocumentsWithoutSource(package));
            var repository = XDocument
                .Load(Open(package, "nupkg", $"{package}.nuspec"))
                .Descendants()
                .Single(element => element.Name.LocalName == "repository");
            Assert.Equal(PackageFolder.RepositoryUrl, repository.Attribute("url")?.Value);
            Assert.Matches("^[0-9a-f]{40}$", repository.Attribute("commit")?.Value);
        }

        // Unity needs the .NET Standard build.
        Assert.Contains("lib/netstandard2.1/PresenceTracker.SignalR.Client.dll", FilesIn("PresenceTracker.SignalR.Client", "nupkg"));
    }

    [Fact]
    public async Task Packages_require_exactly_their_own_version_of_each_other()
    {
        _packed = await packages.PackedAsync();
        var elements = Packages.SelectMany(package => XDocument.Load(Open(package, "nupkg", $"{package}.nuspec")).Descendants()).ToList();

        var version = elements.First(element => element.Name.LocalName == "version").Value;
        var siblings = elements.Where(element => Packages.Contains(element.Attribute("id")?.Value ?? ""));

        Assert.Equal([$"[{version}]"], siblings.Select(sibling => sibling.Attribute("version")!.Value).Distinct());
    }

    [Fact]
    public async Task The_Host_has_a_notice_for_each_library_that_it_bundles()
    {
        const string Tool = "PresenceTracker.Host";
        const string Folder = "tools/net11.0/any/";
        _packed = await packages.PackedAsync();
        var notices = Encoding.UTF8.GetString(Open(Tool, "nupkg", $"{Folder}THIRD-PARTY-NOTICES.txt").ToArray());

        // A package that only groups other packages adds no files.
        var bundled = JsonNode.Parse(Open(Tool, "nupkg", $"{Folder}{Tool}.deps.json"))!["targets"]!
            .AsObject()
            .Single()
            .Value!.AsObject()
            .Where(library => library.Value!.AsObject().Any(assets => assets.Key != "dependencies"))
            .Select(library => library.Key.Split('/')[0])
            .Except([Tool, .. Packages])
            .Append("@microsoft/signalr");

        Assert.Equal(bundled.Order(), Find(@"^  - (\S+)"));
        Assert.Equal(Find(@"\((\S+)\)\r?\nCopyright"), Find(@"^License: (\S+)"));
        Assert.Contains($"{Folder}LICENSE.txt", FilesIn(Tool, "nupkg"));
        Assert.Contains(FilesIn(Tool, "nupkg"), file => file.StartsWith($"{Folder}notices/opentelemetry/", StringComparison.Ordinal));

        IEnumerable<string> Find(string pattern) =>
            Regex.Matches(notices, pattern, RegexOptions.Multiline).Select(match => match.Groups[1].Value).Distinct().Order();
    }

    [Theory]
    [InlineData("package.json")]
    [InlineData("clients/js/package.json")]
    public void The_npm_package_names_its_entry_points_for_tools_that_ignore_exports(string file)
    {
        var package = JsonNode.Parse(Repository.Read(file))!;
        var exports = package["exports"]!;

        Assert.Equal($"{exports["."]!["default"]}", (string?)package["main"]);
        Assert.Equal($"{exports["."]!["types"]}", (string?)package["types"]);
        Assert.Equal($"{exports["./react"]!["types"]}", (string?)package["typesVersions"]?["*"]?["react"]?[0]);
    }

    [Fact]
    public async Task Restore_fails_on_an_unsupported_framework()
    {
        string[] servers = [.. Packages.Where(package => package != "PresenceTracker.SignalR.Client")];

        var output = await (await packages.ProgramsAsync()).FailToRestoreAsync("net10.0", servers);

        Assert.All(servers, package => Assert.Contains($"error NU1202: Package {package} ", output, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_trimmed_publish_fails_with_an_explanation()
    {
        // Only the first step of publishing, because the whole command would download the trimmer and a runtime.
        var output = await (await packages.ProgramsAsync()).FailAsync("msbuild", "Hello", "-t:PrepareForPublish", "-p:PublishTrimmed=true");

        Assert.Contains("error PRESENCE002: PresenceTracker does not support trimming", output, StringComparison.Ordinal);
    }

    /// <summary>Packing the Host publishes it, which can remove the static web assets from a package that is being built.</summary>
    [Fact]
    public async Task SignalR_package_keeps_its_scripts_when_the_Host_is_packed_concurrently()
    {
        _packed = await packages.BuildInOrderAsync(
            ("PresenceTracker.SignalR", "IncludeStaticWebAssetsPackItems"),
            ("PresenceTracker.Host", "Pack"),
            ("PresenceTracker.SignalR", "Pack")
        );

        Assert.Contains("staticwebassets/signalr.min.js", FilesIn("PresenceTracker.SignalR", "nupkg"));
        Assert.Contains("staticwebassets/presence-tracker-client/elements.js", FilesIn("PresenceTracker.SignalR", "nupkg"));
    }

    [Fact]
    public async Task The_programs_in_the_package_READMEs_build_from_the_packages_and_run()
    {
        var programs = await packages.ProgramsAsync();
        await programs.AddAsync("Node", "console", "PresenceTracker", ("Program.cs", ProgramOf("PresenceTracker")));
        await using var node = programs.Start("Node");
        await node.PrintsAsync("^alice: \\{\"status\":\"online\"\\}$");

        var program = ProgramOf("PresenceTracker.SignalR");
        await programs.AddAsync("Web", "web", "PresenceTracker.SignalR", ("Program.cs", program));
        var (web, url, _) = await programs.ServeAsync("Web");
        await using var webCleanup = web;
        using var http = new HttpClient { BaseAddress = new Uri(url) };
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", program.Split("ApiKey = \"")[1].Split('"')[0]);
        using var put = await http.PutAsJsonAsync("/api/topics/room/presences/alice", new { status = "online" });
        Assert.True(put.IsSuccessStatusCode, await put.Content.ReadAsStringAsync());
        Assert.Equal(["alice"], (await http.GetFromJsonAsync<JsonObject>("/api/topics/room/presences"))!.Select(entry => entry.Key));

        await programs.AddAsync(
            "Client",
            "console",
            "PresenceTracker.SignalR.Client",
            ("Program.cs", ProgramOf("PresenceTracker.SignalR.Client").Replace("http://127.0.0.1:5000", url, StringComparison.Ordinal))
        );
        await using var client = programs.Start("Client");
        await client.PrintsAsync("^alice: Joined$");

        await programs.AddAsync(
            "Pages",
            "web",
            "PresenceTracker.Blazor",
            ("Program.cs", ProgramOf("PresenceTracker.Blazor")),
            ("App.razor", ProgramOf("PresenceTracker.Blazor", "razor"))
        );
        var (pages, address, _) = await programs.ServeAsync("Pages");
        await using var pagesCleanup = pages;
        using var browser = new HttpClient { BaseAddress = new Uri(address) };
        Assert.Contains("Who is here?", await browser.GetStringAsync("/"), StringComparison.Ordinal);
        Assert.Contains(
            "pageshow",
            await browser.GetStringAsync("/_content/PresenceTracker.Blazor/PresenceTracker.Blazor.lib.module.js"),
            StringComparison.Ordinal
        );
    }

    private static string ProgramOf(string package, string language = "csharp") =>
        Repository.Read(package, "README.md").ReplaceLineEndings("\n").Split($"```{language}\n")[1].Split("```")[0];

    private IEnumerable<string> FilesIn(string package, string kind)
    {
        using var archive = ZipFile.OpenRead(FileOf(package, kind));
        return [.. archive.Entries.Select(entry => entry.FullName)];
    }

    private MemoryStream Open(string package, string kind, string file)
    {
        using var archive = ZipFile.OpenRead(FileOf(package, kind));
        using var entry = archive.GetEntry(file)!.Open();
        var copy = new MemoryStream();
        entry.CopyTo(copy);
        copy.Position = 0;
        return copy;
    }

    private string FileOf(string package, string kind) =>
        new DirectoryInfo(_packed).GetFiles($"{package}.*.{kind}").Single(file => char.IsDigit(file.Name[package.Length + 1])).FullName;

    /// <returns>The source files that a debugger would have to look for elsewhere.</returns>
    private List<string> DocumentsWithoutSource(string package)
    {
        using var symbols = MetadataReaderProvider.FromPortablePdbStream(Open(package, "snupkg", $"lib/net11.0/{package}.pdb"));
        var reader = symbols.GetMetadataReader();
        Assert.NotEmpty(reader.Documents);
        return
        [
            .. from document in reader.Documents
            where
                !reader
                    .GetCustomDebugInformation(document)
                    .Any(information => reader.GetGuid(reader.GetCustomDebugInformation(information).Kind) == EmbeddedSource)
            select reader.GetString(reader.GetDocument(document).Name),
        ];
    }
}
