using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.FileProviders;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>Serves and inspects pages with the custom elements.</summary>
internal static class ElementPages
{
    public static void ServeScripts(WebApplication app)
    {
        var scripts = new PhysicalFileProvider(Path.Combine(Repository.Root, "PresenceTracker.SignalR", "wwwroot"));
        app.Lifetime.ApplicationStopped.Register(scripts.Dispose);
        app.UseStaticFiles(new StaticFileOptions { FileProvider = scripts, RequestPath = "/_content/PresenceTracker.SignalR" });
    }

    /// <summary>Reads the user ID from the cookie that <see cref="RemoteBrowser"/> sets.</summary>
    public static void AuthenticateByCookie(WebApplication app) =>
        app.Use(
            (context, next) =>
            {
                if (context.Request.Cookies["user"] is { } user)
                    context.User = new(new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, user)], "cookie"));
                return next(context);
            }
        );

    /// <param name="labels">For each element of the page, its avatars' labels, separated by commas.</param>
    public static Task ShowsAvatarsAsync(this IPage page, params string[] labels)
    {
        const string Read = """
            [...document.querySelectorAll("presence-avatars")]
              .map(element => [...element.shadowRoot?.querySelectorAll("[role=img], [role=button]") ?? []])
              .map(avatars => avatars.map(avatar => avatar.ariaLabel).join(", "))
              .join(" | ")
            """;
        var expected = string.Join(" | ", labels);
        return Eventually.HoldsAsync($"the avatars '{expected}'", Expect.WaitTimeout, async () =>
            await page.EvaluateAsync<string>(Read) is var shown && shown == expected ? null : $"'{shown}'"
        );
    }

    public static Task ShowsCursorOnAsync(this IPage page, string selector, string name)
    {
        const string Read = """
            target => [...document.querySelector("presence-cursors").shadowRoot.querySelectorAll("[part=cursor]")].filter(cursor => {
              const [{ x, y }, { left, right, top, bottom }] = [cursor.getBoundingClientRect(), target.getBoundingClientRect()];
              return x >= left && x <= right && y >= top && y <= bottom;
            }).map(cursor => cursor.ariaLabel).join()
            """;
        return Eventually.HoldsAsync($"the cursor of {name} on '{selector}'", Expect.WaitTimeout, async () =>
            await page.Locator(selector).EvaluateAsync<string>(Read) is var shown && shown == name ? null : $"'{shown}'"
        );
    }

    /// <summary>Waits until an element's text ends as given, and its last character is on the screen.</summary>
    public static async Task ShowsEndOfAsync(this IPage page, string selector, string end)
    {
        const string IsInSight = """
            element => {
              const [text, range] = [[...element.childNodes].findLast(node => node instanceof Text), new Range()];
              range.setStart(text, text.data.trimEnd().length - 1);
              range.setEnd(text, text.data.trimEnd().length);
              const { x, y, width, height } = range.getBoundingClientRect();
              return document.elementFromPoint(x + width / 2, y + height / 2) === element;
            }
            """;
        await Assertions.Expect(page.Locator(selector)).ToContainTextAsync(end);
        Assert.True(await page.Locator(selector).EvaluateAsync<bool>(IsInSight), $"'{end}' is out of sight.");
    }

    public static async Task PassesAxeAsync(this IPage page)
    {
        await ThirdPartyClients.InstalledAsync();
        await page.EvaluateAsync(Repository.Read(ThirdPartyClients.Folder, "node_modules", "axe-core", "axe.min.js"));
        Assert.Equal("[]", await page.EvaluateAsync<string>("axe.run().then(result => JSON.stringify(result.violations))"));
    }

    /// <param name="error">A part of the error's message.</param>
    public static async Task HasStateAsync(this IPage page, string selector, string state, string error = "")
    {
        var element = page.Locator(selector);
        await Assertions.Expect(element).ToHaveJSPropertyAsync("state", state);
        Assert.Contains(error, await element.EvaluateAsync<string>("element => element.error?.message ?? ''"), StringComparison.Ordinal);
    }
}
