using System.Runtime.Loader;
using System.Text.RegularExpressions;
using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>The first clients with a search were released when its matches were in sort order. The server now ranks them.</summary>
public sealed class ReleasedClientSearchTests
{
    private const string Release = "0.6.0";

    private static readonly Owner Device = Owner.Connection("device");

    [NodeFact]
    public async Task Both_clients_show_whole_words_first_while_the_matches_change()
    {
        using var folder = new TestFolder();
        await Task.WhenAll(Releases.ExtractClientsAsync(folder.FullName), ThirdPartyClients.InstalledAsync());
        await using var app = await HubApp.StartAsync(configure: options => options.SortBy = "name");
        await Task.WhenAll(Enumerable.Range(100, 99).Select(number => NameAsync($"{number}", $"Al{number} Martin")));
        await NameAsync("mar", "Mar");

        var clients = Path.Combine(folder.FullName, Release);
        await using var node = new ConsoleProcess(
            "node",
            Path.Combine(ThirdPartyClients.Folder, "released-search.mjs"),
            clients,
            $"{app.Hub}"
        );
        await using var file = File.OpenRead(Path.Combine(clients, "PresenceTracker.SignalR.Client.dll"));
        var assembly = new AssemblyLoadContext(Release).LoadFromStream(file);
        var connection = new HubConnectionBuilder().WithUrl(app.Hub).Build();
        await using var client = (IAsyncDisposable)New("SignalR.Client.PresenceHubClient", connection);
        dynamic query = New("PresencePageQuery");
        query.GetType().GetProperty("Search").SetValue(query, "mar");
        query.GetType().GetProperty("Limit").SetValue(query, 4);
        var page = ((dynamic)client).WatchPage("room", query);
        ((dynamic)client).Start();
        await ShowsAsync("Mar, Al100 Martin, Al101 Martin, Al102 Martin of 100");

        await NameAsync("zoe", "Zoe Mar");
        await ShowsAsync("Mar, Zoe Mar, Al100 Martin, Al101 Martin of 100+");
        await NameAsync("150", "Del Mar");
        await ShowsAsync("Mar, Del Mar, Zoe Mar, Al100 Martin of 100+");

        // The same keys change their order.
        await NameAsync("mar", "Aa Marx");
        await ShowsAsync("Del Mar, Zoe Mar, Aa Marx, Al100 Martin of 100+");
        await NameAsync("zoe", "Zoe Marx");
        await ShowsAsync("Del Mar, Aa Marx, Al100 Martin, Al101 Martin of 100+");
        await app.Tracker.UntrackAsync("room", "150", Device);
        await ShowsAsync("Aa Marx, Al100 Martin, Al101 Martin, Al102 Martin of 100");

        Task NameAsync(string key, string name) => app.Tracker.TrackOrUpdateAsync("room", key, Device, Metas.From(new { name }));

        object New(string type, params object[] arguments) =>
            Activator.CreateInstance(assembly.GetType($"PresenceTracker.{type}", throwOnError: true)!, arguments)!;

        async Task ShowsAsync(string expected)
        {
            await node.PrintsAsync($"^{Regex.Escape(expected)}$");
            await Expect.UntilAsync(() => Describe((object)page.Snapshot) == expected, $"the .NET client to show '{expected}'");
        }
    }

    private static string Describe(dynamic page)
    {
        var names = ((IEnumerable<dynamic>)page.Users).Select(user => (string)user.Metas[0].Json.GetProperty("name").GetString());
        return $"{string.Join(", ", names)} of {page.Total}{(page.HasMore ? "+" : "")}";
    }
}
