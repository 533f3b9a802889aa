using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.Tests.Docs;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Docs;

public sealed class NewsExampleTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => chromium.ClosePagesAsync();

    [BrowserFact]
    public async Task The_page_of_the_guide_shows_the_news_of_the_backend_and_not_those_of_a_member()
    {
        await using var host = await HostNode.StartAsync("--api-key", "secret", "--jwt-secret", TestJwts.Secret, "--jwt-topics", "room:*");
        var example = Example.InGuide("any-backend.md").Single(example => example.Text.Contains("joinRoom")).Text;
        var script = example
            .Replace("http://127.0.0.1:5000/", $"{host.Url}")
            .Replace("\"presence-tracker-client\"", "\"/lib/presence-tracker-client/elements.js\"");
        var page = await chromium.NewPageAsync();
        await page.RouteAsync("**/presence-token", route => route.FulfillAsync(new() { Body = TestJwts.Hs256() }));
        await page.RouteAsync("**/example.js", route => route.FulfillAsync(new() { Body = script, ContentType = "text/javascript" }));
        await page.GotoAsync($"{host.Url}");

        var shown = await page.EvaluateAsync<string[]>(
            """
            async () => {
                const shown = [];
                console.log = text => shown.push(text);
                const room = await (await import("/example.js")).joinRoom("room:1");
                const next = () => new Promise(resolve => room.addMessageListener("news", resolve));
                await Promise.all([next(), room.send("news", { text: "From a member" })]);
                const post = { method: "POST", headers: { Authorization: "Bearer secret" }, body: '{"text":"From the backend"}' };
                await Promise.all([next(), fetch("/api/topics/room:1/messages?name=news", post)]);
                return shown;
            }
            """
        );

        Assert.Equal(["From the backend"], shown);
    }
}
