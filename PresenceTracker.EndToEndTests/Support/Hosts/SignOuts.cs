namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>A backend behind a round-robin proxy, which removes each user as soon as it has tracked them.</summary>
internal static class SignOuts
{
    private const string Room = "sign-outs";
    private const int UsersPerRoute = 1_000;

    /// <summary>Each request uses a new connection, so a removal goes to another Host than its track.</summary>
    public static async Task AssertEveryLeaseEndsAsync(HostCluster cluster)
    {
        await using var balancer = new Balancer(cluster.Hosts.Select(host => host.Url));
        using var http = new HttpClient { BaseAddress = balancer.Url, DefaultRequestHeaders = { ConnectionClose = true } };
        string[] routes =
        [
            $"api/topics/{Room}/presences/USER?owner=USER",
            "api/presences?key=USER",
            "api/presences?owner=USER",
            "api/presences?key=USER&disconnect=true",
        ];
        List<string> missed = [];

        foreach (var (index, route) in routes.SelectMany(route => Enumerable.Repeat(route, UsersPerRoute)).Index())
        {
            var user = $"user{index}";
            using var tracked = await http.PutAsync($"api/topics/{Room}/presences/{user}?lease=1h&owner={user}", content: null);
            tracked.EnsureSuccessStatusCode();
            using var ended = await http.DeleteAsync(route.Replace("USER", user, StringComparison.Ordinal));
            if (!await ReportsOneEndAsync(ended))
                missed.Add($"{route}: {await ended.Content.ReadAsStringAsync()}");
        }

        Assert.True(missed.Count == 0, $"{missed.Count} removals missed their lease:\n{string.Join('\n', missed.Take(5))}");
        await HostCluster.WaitForCountAsync(cluster.Hosts, Room, 0, TimeSpan.FromSeconds(30));
    }

    private static async Task<bool> ReportsOneEndAsync(HttpResponseMessage response) =>
        response.StatusCode == HttpStatusCode.NoContent
        || (response.IsSuccessStatusCode && (int)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["ended"]! == 1);
}
