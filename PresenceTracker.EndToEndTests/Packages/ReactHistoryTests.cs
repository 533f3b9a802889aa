using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>The server and the React page of "Keep a chat history".</summary>
public sealed class ReactHistoryTests(Chromium chromium) : IClassFixture<Chromium>
{
    [BrowserFact]
    public async Task The_page_shows_every_line_of_a_room_with_a_slash_and_with_IDs_too_large_for_a_number()
    {
        using var folder = new TestFolder();
        await using var server = await StartAsync(new ChatHistoryDatabase(folder.FullName));
        await using var ann = await SignalRClient.ConnectAsync(server);
        await ann.JoinAsync(ChatHistoryApplication.FirstRoom, "ann");
        foreach (var text in (string[])["one", "two", "three"])
            await ann.CallAsync("SendToTopic", ChatHistoryApplication.FirstRoom, "new_msg", new { text });

        await using var browser = new RemoteBrowser(chromium);
        var page = await browser.OpenAsync($"{server.Url}");
        await page.AddScriptTagAsync(new() { Content = await ChatHistoryApplication.BundleReactPageAsync() });

        var lines = Assertions.Expect(page.Locator("[role=log] p"));
        await lines.ToHaveTextAsync(["Ann: one", "Ann: two", "Ann: three"]);
        await page.GetByLabel("Message").FocusAsync();
        await RemoteBrowser.TypeAsync(page, "four\n\nfive\n");
        await lines.ToHaveTextAsync(["Ann: one", "Ann: two", "Ann: three", "Ann: four", "Ann: five"]);

        await page.GetByLabel("Message").FillAsync(" ");
        await page.Keyboard.TypeAsync("\nsix\n");
        await Assertions.Expect(page.GetByText("Not sent")).ToContainTextAsync("A message must have 1 to 2,000 characters.");
        await Assertions.Expect(page.Locator("[role=log] p").Last).ToHaveTextAsync("Ann: six");
        await page.GetByText("Discard").ClickAsync();
        await Assertions.Expect(page.GetByText("Not sent")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task Pending_lines_survive_a_reload_and_a_line_whose_reply_was_lost_is_saved_once()
    {
        using var folder = new TestFolder();
        var database = new ChatHistoryDatabase(folder.FullName);
        await using var server = await StartAsync(database);
        await using var browser = new RemoteBrowser(chromium);
        var page = await browser.OpenAsync($"{server.Url}");
        var script = new PageAddScriptTagOptions { Content = await ChatHistoryApplication.BundleReactPageAsync() };
        var (link, lines) = (browser.LinkOf(page), Assertions.Expect(page.Locator("[role=log] p")));
        await page.AddScriptTagAsync(script);
        await Assertions.Expect(page.GetByLabel("Message")).ToBeVisibleAsync();
        await page.GetByLabel("Message").PressSequentiallyAsync("one\n");
        await lines.ToHaveTextAsync(["Ann: one"]);

        // The next line is sent only after the reply to this one, which can arrive later than the line itself.
        await page.WaitForFunctionAsync("Object.values(sessionStorage).includes('[]')");
        link.DropsReplies = true;
        await page.GetByLabel("Message").PressSequentiallyAsync("two\nthree\n");
        await Expect.UntilAsync(() => database.Count >= 2, "the second line to be saved");
        link.Partition();
        await Assertions.Expect(page.GetByText("Sending")).ToHaveTextAsync(["Sending: two", "Sending: three"]);

        link.Heal();
        await lines.ToHaveTextAsync(["Ann: one", "Ann: two", "Ann: three"]);
        await Assertions.Expect(page.GetByText("Sending")).ToHaveCountAsync(0);

        link.Partition();
        await page.GetByLabel("Message").PressSequentiallyAsync("four\nfour\n");
        await Assertions.Expect(page.GetByText("Sending")).ToHaveCountAsync(2);
        await page.GotoAsync("about:blank");
        link.Heal();
        await page.GotoAsync($"{link.Url}");
        await page.AddScriptTagAsync(script);

        string[] expected = ["Ann: one", "Ann: two", "Ann: three", "Ann: four", "Ann: four"];
        await lines.ToHaveTextAsync(expected);
        Assert.Equal(expected, database.LinesOf(ChatHistoryApplication.FirstRoom));
    }

    private static Task<HubApp> StartAsync(ChatHistoryDatabase database)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Configuration["ConnectionStrings:Chat"] = database.ConnectionString;
        var snippets = Example
            .InGuide("chat-history.md")
            .Where(example => example.Language == "csharp")
            .Select(example => example with { Text = example.Text.Replace("builder.Services", "services") });
        var guide = Snippets.Compile(snippets, "WebApplicationBuilder builder, IServiceCollection services, WebApplication app");
        return HubApp.StartAsync(
            validatesServices: true,
            add: services => Run("AddServicesAsync", services, app: null),
            map: app =>
            {
                app.Use(SignInAsync);
                app.MapGet("/", () => Results.Content("<!DOCTYPE html><main></main>", "text/html"));
                Run("RunAsync", new ServiceCollection(), app);
            }
        );

        void Run(string method, IServiceCollection services, WebApplication? app)
        {
            foreach (var snippet in guide.GetTypes().Where(type => type.BaseType == typeof(Given)))
                Assert.Null(((Task)snippet.GetMethod(method)!.Invoke(null, [builder, services, app])!).Exception);
        }
    }

    private static Task SignInAsync(HttpContext context, RequestDelegate next)
    {
        context.User = new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann"), new Claim("name", "Ann")], "test"));
        return next(context);
    }
}
