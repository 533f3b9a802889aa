using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Packages;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>The first example of the elements' reference, in the Blazor template with ASP.NET Core Identity.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class BlazorTemplateTests(Chromium chromium) : IClassFixture<Chromium>
{
    private const string Reference = "docs/reference/elements.md";
    private const string Script = "presence-tracker-client/elements.js";

    [BrowserFact]
    public async Task All_elements_show_names_on_an_interactive_page_that_a_link_opens()
    {
        using var application = await BuildAsync();
        await using var server = application.Start(
            "--urls=http://127.0.0.1:0",
            "--environment=Development",
            "--Presence:InMemory=true",
            "--Logging:LogLevel:Microsoft.EntityFrameworkCore=Warning",
            $"--ConnectionStrings:DefaultConnection=DataSource={application.Folder}/Data/app.db"
        );
        var url = (await server.PrintsAsync(@"Now listening on: (\S+)")).Groups[1].Value;
        await using var browser = new RemoteBrowser(chromium);
        var traffic = new SocketTraffic();
        var bob = await browser.OpenAsync($"{url}/Account/Register", prepare: traffic.RecordAsync);
        await RegisterAndOpenTicketAsync(bob, "Bob.Ray");
        var ann = await browser.OpenAsync($"{url}/Account/Register");
        await RegisterAndOpenTicketAsync(ann, "Ann.Lee");

        await Assertions.Expect(ann.Locator("presence-avatars").GetByRole(AriaRole.Img, new() { Name = "Bob Ray" })).ToBeVisibleAsync();
        await Assertions.Expect(ann.Locator("presence-status")).ToHaveTextAsync("Online");
        await bob.HoverAsync(
            "presence-cursors",
            new()
            {
                Position = new() { X = 40, Y = 12 },
            }
        );
        await Assertions.Expect(ann.Locator("[part=cursor]")).ToHaveTextAsync("Bob Ray");
        await bob.FillAsync("#reply", "hi");
        await Assertions.Expect(ann.Locator("presence-typing")).ToHaveTextAsync("Bob Ray is typing");
        await bob.DispatchEventAsync("#send", "click");

        await Expect.UntilAsync(() => traffic.Sent.Any(frame => frame?.Contains("\"isTyping\":false") == true), "the end of the typing");
        await Screenshots.TakeAsync(ann, "elements-in-blazor");
    }

    private static async Task RegisterAndOpenTicketAsync(IPage page, string name)
    {
        await page.FillAsync("[name='Input.Email']", $"{name}@example.com");
        await page.FillAsync("[name='Input.Password']", "Pass-word1");
        await page.FillAsync("[name='Input.ConfirmPassword']", "Pass-word1");
        await page.GetByRole(AriaRole.Button, new() { Name = "Register" }).ClickAsync();
        await page.WaitForURLAsync(url => url.EndsWith('/'));
        await page.ClickAsync("a[href=counter]");
        await Assertions.Expect(page.Locator("#send")).ToBeEnabledAsync();
        await page.HasStateAsync("presence-typing", "active");
    }

    private static async Task<TemplateApplication> BuildAsync()
    {
        var examples = Example.In(Reference).ToList();
        var html = examples[0].Text.Split("\n\n", count: 2);
        var addClaim = Repository.Read("docs/guides/enrichment.md").Split('`').Single(code => code.Contains("AddClaimAsync("));
        var application = await TemplateApplication.CreateAsync("blazor", "--auth", "Individual");
        application.Paste(examples[1].Text);
        application.Paste("builder.Services.Configure<IdentityOptions>(options => options.SignIn.RequireConfirmedAccount = false);");
        application.InsertBefore("Components/App.razor", "</body>", html[0]);
        application.InsertBefore(
            "Components/Account/Pages/Register.razor",
            "var userId =",
            $"var displayName = Input.Email.Split('@')[0].Replace('.', ' '); {addClaim};"
        );
        var elements = html[1].Replace("\"bob\"", "\"@_bob\"").Replace("<input", """<input @bind="_text" @bind:event="oninput" """);
        application.Write(
            "Components/Pages/Counter.razor",
            $$"""
            @page "/counter"
            @rendermode InteractiveServer
            @inject Microsoft.AspNetCore.Identity.UserManager<Site.Data.ApplicationUser> Users
            {{elements}}
            <button id="send" disabled="@(!RendererInfo.IsInteractive)" @onclick="() => _text = null">Send</button>
            @code {
                private string? _text, _bob;
                protected override async Task OnInitializedAsync() => _bob = (await Users.FindByEmailAsync("Bob.Ray@example.com"))!.Id;
            }
            """
        );

        // A reference to an assembly brings no static assets.
        application.Write(
            $"wwwroot/_content/PresenceTracker.SignalR/{Script}",
            Repository.Read("PresenceTracker.SignalR", "wwwroot", Script)
        );
        await application.BuildAsync();
        return application;
    }
}
