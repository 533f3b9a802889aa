using Microsoft.Extensions.Configuration;

namespace PresenceTracker.Tests.SignalR.Views;

/// <summary>The parameters that select a part of the HTTP presence list.</summary>
public sealed class HttpViewTests : ViewTest
{
    [Fact]
    public async Task A_page_follows_the_configured_order_and_skips_hidden_keys()
    {
        Access.HiddenKeysByViewer[""] = ["5"];
        var settings = new ConfigurationBuilder().AddInMemoryCollection([new("Presence:Hub:SortBy", "rank")]).Build();
        var app = await StartAsync(add: services => services.AddSingleton(new HubSection(settings)));
        foreach (var number in Enumerable.Range(1, 5))
            await app.Tracker.TrackAsync(Room, $"{number}", Device, new { rank = -number });

        using var response = await app.Http.GetAsync(PathWith("offset=1&limit=2"));

        var page = await response.Content.ReadFromJsonAsync<JsonObject>();
        Assert.Equal([("3", 1), ("2", 2)], page!.Select(entry => (entry.Key, (int)entry.Value!["phx_index"]!)));
        Assert.Equal(["4"], response.Headers.GetValues("X-Total-Count"));
    }

    [Fact]
    public async Task Keys_can_be_repeated_or_separated_by_commas()
    {
        Access.HiddenKeysByViewer[""] = ["cat"];
        var app = await StartAsync();
        await TrackAsync(app, "ann", "bob", "cat", "dan", "Doe, Jo");

        foreach (var query in (string[])["keys=ann,bob,cat,offline", "keys=bob&keys=ann", "keys=ann%2C+bob,"])
            Assert.Equal(["ann", "bob"], (await app.GetAsync(PathWith(query))).Select(entry => entry.Key));
        Assert.Equal("Doe, Jo", Assert.Single(await app.GetAsync(PathWith("keys=Doe%2C%20Jo"))).Key);
        Assert.Empty(await app.GetAsync(PathWith("keys=")));
    }

    /// <summary>Middleware that was written for 0.4 can limit the offset, but does not know the prefix.</summary>
    [Fact]
    public async Task A_search_is_rejected_until_the_application_allows_it()
    {
        var unchanged = await StartAsync(options => options.SortBy = "name");
        var searchable = await StartAsync(options => options.SortBy = "name", add: HubApp.AllowHttpSearch);
        foreach (var name in (string[])["ann", "zoe"])
            await searchable.Tracker.TrackAsync(Room, name, Device, new { name });
        var search = PathWith("offset=0&limit=1&prefix=z");

        var problem = await Problem.AssertAsync(await unchanged.Http.GetAsync(search), HttpStatusCode.BadRequest);

        Assert.Contains("AllowSearch", $"{problem["detail"]}", StringComparison.Ordinal);
        Assert.Equal("zoe", Assert.Single(await searchable.GetAsync(search)).Key);
    }

    [Fact]
    public async Task A_search_by_words_needs_the_same_option_as_a_prefix()
    {
        var app = await StartAsync(options => options.SortBy = "name");

        var problem = await Problem.AssertAsync(await app.Http.GetAsync(PathWith("limit=1&search=z")), HttpStatusCode.BadRequest);

        Assert.Contains("AllowSearch", $"{problem["detail"]}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Invalid_parameters_are_rejected_with_a_code()
    {
        var app = await StartAsync(options => options.KeysMax = 2, add: HubApp.AllowHttpSearch);

        foreach (var query in (string[])["offset=1", "limit=ten", "limit=0", "offset=-1&limit=1", "keys=ann&limit=1"])
            Assert.Equal("InvalidRequest", await CodeOfAsync(query));
        foreach (
            var query in (string[])["prefix=a", "search=a", "limit=1&search=a", "keys=ann&group=a", "limit=1&prefix=a", "limit=1&group=a"]
        )
            Assert.Equal("InvalidRequest", await CodeOfAsync(query));
        foreach (var query in (string[])["limit=501", "keys=a,b,c"])
            Assert.Equal("LimitExceeded", await CodeOfAsync(query));

        async Task<string> CodeOfAsync(string query) =>
            $"{(await Problem.AssertAsync(await app.Http.GetAsync(PathWith(query)), HttpStatusCode.BadRequest))["code"]}";
    }

    private static string PathWith(string query) => WebServer.PathOf(Room, $"presences?{query}");
}
