using System.Text.RegularExpressions;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Runs the <c>./demo</c> script as a user would in a terminal.</summary>
public sealed class DemoTests
{
    private const int Nodes = 3;

    // The script builds the Host first.
    private static readonly TimeSpan BuildTimeout = TimeSpan.FromMinutes(5);

    [Fact]
    public async Task The_demo_starts_three_nodes_prints_working_URLs_and_stops_them_all_on_Ctrl_C()
    {
        var (http, node) = (FreePorts.TakeRange(Nodes), FreePorts.TakeRange(Nodes));
        await using var demo = Start($"{http}", $"{node}");
        await demo.PrintsAsync("^Three nodes are ready", BuildTimeout);
        var lines = new List<string>();
        do
        {
            lines.Add(await demo.NextLineAsync());
        } while (!lines[^1].Contains("Ctrl+C", StringComparison.Ordinal));

        var pages = lines
            .Select(line => Regex.Match(line, @"^ +(http://\S+room=lobby)$"))
            .Where(match => match.Success)
            .Select(match => match.Groups[1].Value)
            .ToList();
        Assert.Equal(Enumerable.Range(http, Nodes).Select(port => $"http://127.0.0.1:{port}/?room=lobby"), pages);
        using var client = new HttpClient();
        foreach (var page in pages)
        {
            Assert.Contains("<title>PresenceTracker</title>", await client.GetStringAsync(page), StringComparison.Ordinal);
            Assert.Contains("ready", await client.GetStringAsync(new Uri(new Uri(page), "health/ready")), StringComparison.Ordinal);
        }

        await AssertSucceedsAsync(
            client,
            HttpMethod.Put,
            Single(lines, @"curl -X PUT -d '\{""device"":""phone""\}' '(\S+)'"),
            """{"device":"phone"}"""
        );
        await Eventually.HoldsAsync("each lists alice and three nodes that are up", TimeSpan.FromSeconds(30), async () =>
        {
            foreach (var page in pages)
            {
                var list = await client.GetStringAsync(new Uri(new Uri(page), "api/topics/lobby/presences"));
                var nodes = await client.GetStringAsync(new Uri(new Uri(page), "api/nodes"));
                if (
                    !list.Contains("\"alice\":{\"metas\":[{\"device\":\"phone\"", StringComparison.Ordinal)
                    || Regex.Count(nodes, "\"state\":\"up\"") != Nodes
                )
                {
                    return $"{page}: {list} {nodes}";
                }
            }

            return null;
        });
        await AssertSucceedsAsync(client, HttpMethod.Get, Single(lines, "curl -N (\\S+)"));
        await AssertSucceedsAsync(client, HttpMethod.Get, Single(lines, "curl (http\\S+)"));

        demo.InterruptGroup();
        await demo.AssertCleanExitAsync();
        Assert.False(demo.HasGroup(), "something that the demo has started still runs");
    }

    // The script leads its own process group, as it does in a terminal.
    private static ConsoleProcess Start(params string[] arguments) => new("setsid", [Path.Combine(Repository.Root, "demo"), .. arguments]);

    private static string Single(IEnumerable<string> lines, string pattern) =>
        lines.Select(line => Regex.Match(line, pattern)).Single(match => match.Success).Groups[1].Value;

    private static async Task AssertSucceedsAsync(HttpClient client, HttpMethod method, string url, string? body = null)
    {
        using var request = new HttpRequestMessage(method, url) { Content = body is null ? null : new StringContent(body) };
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.True(response.IsSuccessStatusCode, $"{url}: {response.StatusCode}");
    }
}
