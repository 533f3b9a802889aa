using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Clients;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>A page without a build step, behind a load balancer that sends each request for a script to either of two releases.</summary>
public sealed class MixedReleasePageTests(Chromium chromium) : IClassFixture<Chromium>
{
    private const string Scripts = "/lib/presence-tracker-client";

    private const string Page = $$"""
        <script type="importmap">{ "imports": { "react": "/react-module.js" } }</script>
        <p id="plain"></p>
        <p id="hooks"></p>
        <p id="shared"></p>
        <script src="/lib/signalr.min.js"></script>
        <script type="module">
          import { createElement, createRoot } from "react";
          import { Presence, PresenceClient, RefusedError } from "{{Scripts}}/index.js";
          import { PresenceProvider, useMessages, usePresence } from "{{Scripts}}/react.js";

          const room = new Presence(PresenceClient.connect("/hubs/presence"), "ROOM");
          room.onSync(() => document.getElementById("plain").textContent = room.list(key => key).sort().join(", "));
          await room.join("ann");

          function Users() {
            useMessages("ROOM", "said", () => {});
            window.isSameClass = usePresence("presence:bans").error instanceof RefusedError;
            return usePresence("ROOM", { key: "bob" }).users.map(user => user.key).join(", ");
          }
          window.show = (id, props) =>
            createRoot(document.getElementById(id)).render(createElement(PresenceProvider, props, createElement(Users)));
          window.showWithOwnClient = () => show("shared", { createClient: () => PresenceClient.connect("/hubs/presence") });
          show("hooks", { url: "/hubs/presence" });
        </script>
        """;

    [Fact]
    public async Task A_page_lists_its_users_whichever_release_serves_each_script()
    {
        await JavaScriptClient.BuiltAsync();
        using var folder = new TestFolder();
        await Releases.ExtractClientsAsync(folder.FullName);
        await ConsoleProcess.ExecuteAsync("node", JavaScriptClient.SupportFile("build-react-page.js"), folder.FullName);
        await using var host = await HostNode.StartAsync();

        var current = await OpenAsync(Releases.Previous, _ => false);
        await current.WaitForFunctionAsync("() => isSameClass");

        foreach (var entryPoint in (string[])["index.js", "react.js"])
        {
            await OpenAsync(Releases.Fifth, file => file == entryPoint);
            await OpenAsync(Releases.Fifth, file => file == entryPoint || file.Length % 2 == 1);
            var page = await OpenAsync(Releases.Previous, file => file == entryPoint);
            await page.EvaluateAsync("() => showWithOwnClient()");
            await Expect(page.Locator("#shared")).ToHaveTextAsync("ann, bob");
        }

        async Task<IPage> OpenAsync(string release, Func<string, bool> isFromRelease)
        {
            await chromium.ClosePagesAsync();
            var page = await chromium.NewPageAsync();
            await page.RouteAsync("**/react-module.js", route => ServeAsync(route, "react-module.js"));
            await page.RouteAsync($"**{Scripts}/*", route =>
                Path.GetFileName(route.Request.Url) is var file && isFromRelease(file)
                    ? ServeAsync(route, Path.Combine(release, file))
                    : route.ContinueAsync()
            );

            // The document comes from the node, because Chromium does not let a page that only the test serves connect to loopback.
            await page.GotoAsync($"{host.Url}health/live");
            await page.SetContentAsync(Page.Replace("ROOM", $"{Guid.NewGuid()}", StringComparison.Ordinal));
            await Expect(page.Locator("#plain")).ToHaveTextAsync("ann, bob");
            await Expect(page.Locator("#hooks")).ToHaveTextAsync("ann, bob");
            return page;
        }

        Task ServeAsync(IRoute route, string file) => route.FulfillAsync(new() { Path = Path.Combine(folder.FullName, file) });
    }
}
