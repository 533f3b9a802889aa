using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Browser.Elements;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>The forms of the HelpDesk sample after Back, a double click, and a change of the sign-in in another tab.</summary>
public sealed class HelpDeskFormTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    private const string Conflict = "This ticket has changed since you opened the form.";
    private const string NotSubmitted = "Your form was not submitted, because your sign-in has changed or expired.";

    private readonly string _folder = Directory.CreateTempSubdirectory("presence-").FullName;
    private readonly string _url = $"http://127.0.0.1:{FreePorts.Take()}";
    private ConsoleProcess _server = null!;

    public async Task InitializeAsync()
    {
        var database = $"--ConnectionStrings:Tickets=Data Source={Path.Combine(_folder, "tickets.db")}";
        _server = SampleProcess.Start("HelpDesk", $"--urls={_url}", "--Presence:NodePort=0", database);
        await _server.PrintsAsync("^Help desk on ");
    }

    public async Task DisposeAsync()
    {
        await chromium.ClosePagesAsync();
        await _server.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [BrowserFact]
    public async Task A_draft_that_Back_restores_does_not_erase_a_newer_edit()
    {
        var (ann, bob) = (await OpenTicketAsync("Ann"), await OpenTicketAsync("Bob"));
        await EditTitleAsync(bob, "Rejected");
        await ClickAsync(bob, "Cancel");
        await Expect(bob.Locator("#Reply")).ToBeVisibleAsync();
        await EditTitleAsync(ann, "Refunded");
        await ClickAsync(ann, "Save");
        await Expect(ann.Locator("h1")).ToHaveTextAsync("Refunded");

        await bob.GoBackAsync();
        await Expect(bob.Locator("#Title")).ToHaveValueAsync("Rejected");
        await bob.RunAndWaitForResponseAsync(() => ClickAsync(bob, "Save"), response => response.Request.Method == "POST");

        await ann.ReloadAsync();
        await Expect(ann.Locator("h1")).ToHaveTextAsync("Refunded");
        await Expect(bob.Locator("main")).ToContainTextAsync(Conflict);
        await Expect(bob.Locator("#Title")).ToHaveValueAsync("Rejected");
        await Screenshots.TakeAsync(bob, "help-desk-conflict");

        await ClickAsync(bob, "Cancel");
        await EditTitleAsync(bob, "Refunded twice");
        await ClickAsync(bob, "Save");
        await Expect(bob.Locator("h1")).ToHaveTextAsync("Refunded twice");
    }

    [BrowserFact]
    public async Task Saving_again_after_Back_conflicts_only_with_the_edit_of_another_form()
    {
        var (ann, bob) = (await OpenTicketAsync("Ann"), await OpenTicketAsync("Bob"));
        await EditTitleAsync(ann, "Refundet");
        await ClickAsync(ann, "Save");
        await Expect(ann.Locator("h1")).ToHaveTextAsync("Refundet");
        await EditTitleAsync(bob, "Rejected");

        await SaveAfterBackAsync("Refunded");
        await Expect(ann.Locator("h1")).ToHaveTextAsync("Refunded");

        // Bob opened his form between Ann's two edits.
        await ClickAsync(bob, "Save");
        await Expect(bob.Locator("main")).ToContainTextAsync(Conflict);
        await ClickAsync(bob, "Cancel");
        await EditTitleAsync(bob, "Closed");
        await ClickAsync(bob, "Save");
        await Expect(bob.Locator("h1")).ToHaveTextAsync("Closed");

        await SaveAfterBackAsync("Refunded today");
        await Expect(ann.Locator("main")).ToContainTextAsync(Conflict);
        await bob.ReloadAsync();
        await Expect(bob.Locator("h1")).ToHaveTextAsync("Closed");

        async Task SaveAfterBackAsync(string title)
        {
            await ann.GoBackAsync();
            await ann.FillAsync("#Title", title);
            await ann.RunAndWaitForResponseAsync(() => ClickAsync(ann, "Save"), response => response.Request.Method == "POST");
        }
    }

    [BrowserFact]
    public async Task A_text_that_fits_its_field_is_saved_although_the_browser_sends_two_characters_for_each_line_break()
    {
        var text = string.Join('\n', Enumerable.Repeat(new string('x', 94), 21)) + "!";
        Assert.Equal(1_995, text.Length);
        var ann = await OpenTicketAsync("Ann");
        await Expect(ann.Locator("#Reply")).ToHaveAttributeAsync("maxlength", "2000");

        await ann.FillAsync("#Reply", text);
        await ClickAsync(ann, "Send");
        await Expect(ann.Locator("[data-presence-anchor]")).ToHaveTextAsync([$"Ann: {text}"]);

        await ClickAsync(ann, "Edit ticket");
        await ann.FillAsync("#Description", text);
        await ClickAsync(ann, "Save");
        await Expect(ann.Locator("blockquote").First).ToHaveTextAsync(text);

        await ann.Locator("#Reply")
            .EvaluateAsync("(field, text) => { field.removeAttribute('maxlength'); field.value = text; }", $"{text}123456");
        await ClickAsync(ann, "Send");
        await Expect(ann.GetByRole(AriaRole.Alert)).ToContainTextAsync("maximum length of 2000");
    }

    [BrowserFact]
    public async Task The_cursor_of_an_agent_who_opens_the_edit_page_disappears_from_the_ticket()
    {
        var (ann, bob) = (await OpenTicketAsync("Ann"), await OpenTicketAsync("Bob"));
        await bob.GetByText("Edit ticket").HoverAsync();
        await Expect(ann.Locator("[part=cursor]")).ToHaveTextAsync("Bob");

        await ClickAsync(bob, "Edit ticket");
        await bob.HasStateAsync("presence-avatars", "active");

        await Expect(ann.Locator("[part=cursor]")).ToHaveCountAsync(0, new() { Timeout = CursorElementTests.BeforeExpiryMs });
    }

    [BrowserFact]
    public async Task A_double_click_on_Send_adds_one_reply_and_the_same_text_can_be_sent_again()
    {
        var ann = await OpenTicketAsync("Ann");
        await ann.FillAsync("#Reply", "Done");

        await DoubleClickAsync(ann, "Send");
        await Expect(ann.Locator("[data-presence-anchor]")).ToHaveTextAsync(["Ann: Done"]);

        await ann.FillAsync("#Reply", "Done");
        await ClickAsync(ann, "Send");
        await Expect(ann.Locator("[data-presence-anchor]")).ToHaveTextAsync(["Ann: Done", "Ann: Done"]);
    }

    [BrowserFact]
    public async Task A_double_click_on_Save_is_no_conflict()
    {
        var ann = await OpenTicketAsync("Ann");
        await EditTitleAsync(ann, "Refunded");

        await DoubleClickAsync(ann, "Save");

        await Expect(ann.Locator("h1")).ToHaveTextAsync("Refunded");
    }

    [BrowserFact]
    public async Task A_double_click_on_the_sign_in_page_opens_the_requested_ticket()
    {
        var ann = await chromium.NewPageAsync();
        await ann.GotoAsync($"{_url}/tickets/2");

        await DoubleClickAsync(ann, "Ann");

        await Expect(ann.Locator("h1")).ToHaveTextAsync("The printer jams");
    }

    [BrowserFact]
    public async Task A_form_from_an_earlier_sign_in_leads_to_a_notice_on_the_sign_in_page()
    {
        var ann = await OpenTicketAsync("Ann");
        var (signingOut, replying, replyingLater) = (await NewTabAsync(), await NewTabAsync(), await NewTabAsync());
        await ClickAsync(ann, "Sign out");
        await Expect(ann.Locator("h1")).ToHaveTextAsync("Sign in");

        await ClickAsync(signingOut, "Sign out");
        await Expect(signingOut.GetByRole(AriaRole.Alert)).ToContainTextAsync(NotSubmitted);
        await AssertNotSentAsync(replying);
        await ClickAsync(replying, "Bob");
        await Expect(replying.Locator("h1")).ToHaveTextAsync("Refund for a double payment");

        await AssertNotSentAsync(replyingLater);
        await Screenshots.TakeAsync(replyingLater, "help-desk-sign-in");
        await ClickAsync(replyingLater, "Continue as Bob");
        await Expect(replyingLater.Locator("blockquote")).ToHaveCountAsync(1);

        async Task<IPage> NewTabAsync()
        {
            var tab = await ann.Context.NewPageAsync();
            await tab.GotoAsync(ann.Url);
            return tab;
        }

        static async Task AssertNotSentAsync(IPage tab)
        {
            await tab.FillAsync("#Reply", "Done");
            await ClickAsync(tab, "Send");
            await Expect(tab.GetByRole(AriaRole.Alert)).ToContainTextAsync(NotSubmitted);
        }
    }

    private static Task ClickAsync(IPage page, string text) => page.GetByText(text, new() { Exact = true }).ClickAsync();

    private static async Task EditTitleAsync(IPage page, string title)
    {
        await ClickAsync(page, "Edit ticket");
        await page.FillAsync("#Title", title);
    }

    /// <summary>The second click comes when the server has handled the first, of whose response only the cookies arrive.</summary>
    private static async Task DoubleClickAsync(IPage page, string button)
    {
        var handled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await page.RouteAsync("**/*", async route =>
        {
            if (route.Request.Method != "POST" || handled.Task.IsCompleted)
            {
                await route.ContinueAsync();
                return;
            }

            await route.FetchAsync(new() { MaxRedirects = 0 });
            handled.SetResult();
        });
        var box = (await page.GetByRole(AriaRole.Button, new() { Name = button }).BoundingBoxAsync())!;
        await page.Mouse.ClickAsync(box.X + 9, box.Y + 9);
        await handled.Task.InTime();
        await page.Mouse.ClickAsync(box.X + 9, box.Y + 9);
    }

    private async Task<IPage> OpenTicketAsync(string agent)
    {
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{_url}/tickets/1");
        await ClickAsync(page, agent);
        await page.HasStateAsync("presence-cursors", "active");
        return page;
    }
}
