using Microsoft.Playwright;
using PresenceTracker.Tests.Host;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Browser;

public sealed class UserTokenPageTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => chromium.ClosePagesAsync();

    [BrowserFact]
    public async Task A_user_joins_with_a_token_and_an_operator_bans_and_unbans_them()
    {
        await using var host = await HostProcess.StartAsync(
            "--api-key",
            "secret",
            "--jwt-secret",
            TestJwts.Secret,
            "--jwt-topics",
            "lobby"
        );
        var (user, admin) = (await chromium.NewPageAsync(), await chromium.NewPageAsync());

        await user.GotoAsync($"{host.Origin}/?room=lobby");
        await user.GetByLabel("user token").FillAsync(TestJwts.Hs256());
        await user.Keyboard.PressAsync("Enter");
        await Expect(user.Locator("#people")).ToContainTextAsync("ann");
        await Expect(user.Locator("#health")).ToHaveTextAsync("ready");

        await admin.GotoAsync($"{host.Origin}/rooms/");
        await admin.Locator("#api-key").FillAsync("secret");
        await admin.Keyboard.PressAsync("Enter");
        await admin.GetByLabel("Key to ban").FillAsync("ann");
        await admin.Locator("#ban-reason").FillAsync("spam");
        await admin.Keyboard.PressAsync("Enter");
        await Expect(admin.Locator("#bans")).ToContainTextAsync("spam");
        await Expect(user.Locator("#problem")).ToContainTextAsync("spam");

        await admin.GetByRole(AriaRole.Button, new() { Name = "Unban" }).ClickAsync();
        await Expect(admin.Locator("#bans-note")).ToHaveTextAsync("No user is banned.");
    }

    /// <summary>The client has to find the callback among SignalR's private fields, which this bundle renames.</summary>
    [BrowserFact]
    public async Task A_hung_token_callback_does_not_block_a_connection_from_the_minified_SignalR_bundle()
    {
        const string Script = """
            async token => {
                const { Presence, PresenceClient } = await import("/lib/presence-tracker-client/index.js");
                const firstCall = Promise.withResolvers();
                let calls = 0;
                const accessTokenFactory = () => calls++ > 0 ? token : new Promise(() => firstCall.resolve());
                const hub = new signalR.HubConnectionBuilder().withUrl("/hubs/presence", { accessTokenFactory }).build();
                const client = new PresenceClient(hub);
                client.start();
                await firstCall.promise;
                await client.stop();
                client.start();
                await new Presence(client, "lobby").join();
            }
            """;
        await using var host = await HostNode.StartAsync("--jwt-secret", TestJwts.Secret, "--jwt-topics", "lobby");
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{host.Url}health/live");
        await page.AddScriptTagAsync(new() { Url = "/lib/signalr.min.js" });

        await page.EvaluateAsync(Script, TestJwts.Hs256()).InTime();

        Assert.Equal(["ann"], host.Tracker.List("lobby").Keys);
        await page.CloseAsync();
    }
}
