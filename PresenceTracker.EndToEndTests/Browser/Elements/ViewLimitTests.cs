using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

/// <summary>The views that "+12" uses for activities never keep another view of the connection from opening.</summary>
public sealed class ViewLimitTests(Chromium chromium) : ElementTest(chromium, hasFilter: false)
{
    [BrowserFact]
    public async Task The_views_for_activities_give_way_to_avatars_at_the_servers_limit()
    {
        var page = await OpenAsync("ann", await FillRowsAsync(10, max: 11));
        await Assertions.Expect(page.GetByLabel("zoe is editing")).ToHaveCountAsync(10);

        var added = Enumerable.Range(0, 90).Select(row => $"<presence-avatars topic=added:{row} max=11></presence-avatars>");
        await page.EvaluateAsync("html => document.body.insertAdjacentHTML('beforeend', html)", string.Concat(added));

        await page.WaitForFunctionAsync("document.querySelectorAll(':state(active)').length === 100");

        await page.EvaluateAsync("document.querySelector('main').remove()");
        await Expect.UntilAsync(() => Traffic.CallsOf("UnwatchPresenceView") >= 20, "both views of each row to be closed");
        await page.EvaluateAsync("document.body.insertAdjacentHTML('beforeend', '<presence-avatars topic=row:0 max=11>')");
        await Assertions.Expect(page.GetByLabel("zoe is editing")).ToHaveCountAsync(1);
    }

    [BrowserFact]
    public async Task The_views_for_activities_give_way_to_the_applications_views_at_the_servers_limit()
    {
        var page = await OpenTenRowsWithOwnClientAsync();

        // Closing other views would not help this one.
        await page.EvaluateAsync("() => { oversized = client.watchPage('own', { limit: 501 }) }");
        await page.WaitForFunctionAsync("oversized.error?.code === 'LimitExceeded'");
        await TrackAsync("zoa", new { activity = "drawing" }, "row:0");
        await Assertions.Expect(page.GetByLabel("zoa is drawing")).ToHaveCountAsync(1);

        await ChangeViewsAsync(page, "openViews(90, 1)");

        Assert.Empty(await page.EvaluateAsync<string[]>("errors"));
        Assert.Equal(10, await page.EvaluateAsync<int>("document.querySelectorAll(':state(active)').length"));
    }

    [BrowserFact]
    public async Task The_views_for_activities_give_way_to_a_view_that_grows_to_the_servers_limit_of_rows()
    {
        var page = await OpenTenRowsWithOwnClientAsync();
        await ChangeViewsAsync(page, "openViews(1, 1); openViews(19, 500)");

        // Of the 10,000 rows, the avatars use 110, and their activities 200.
        await ChangeViewsAsync(page, "views[0].setRange({ limit: 390 })");
        Assert.Empty(await page.EvaluateAsync<string[]>("errors"));

        await page.EvaluateAsync("views[0].setRange({ limit: 391 })");
        await page.WaitForFunctionAsync("errors.includes('LimitExceeded')");
    }

    [BrowserFact]
    public async Task A_growing_view_waits_for_the_views_for_activities_that_are_already_closing()
    {
        var page = await OpenTenRowsWithOwnClientAsync();
        await ChangeViewsAsync(page, "openViews(1, 1); openViews(19, 500)");

        await ChangeViewsAsync(
            page,
            "document.querySelectorAll('presence-avatars').forEach(row => row.hidden = true); views[0].setRange({ limit: 390 })"
        );

        Assert.Empty(await page.EvaluateAsync<string[]>("errors"));
    }

    [BrowserFact]
    public async Task The_views_for_activities_give_way_to_a_growing_view_while_another_is_slow_to_open()
    {
        var page = await OpenTenRowsWithOwnClientAsync();
        await ChangeViewsAsync(page, "openViews(1, 1); openViews(19, 500)");
        var released = new TaskCompletionSource();
        TopicReleased = topic => topic == "slow" ? released.Task : Task.CompletedTask;

        await page.EvaluateAsync("client.watchPage('slow', { limit: 1 }); views[0].setRange({ limit: 389 })");
        await Expect.UntilAsync(() => Traffic.CallsOf("UnwatchPresenceView") == 10, "the views for activities to be closed");
        released.SetResult();

        await page.WaitForFunctionAsync("views.every(view => view.status === 'active')");
        Assert.Empty(await page.EvaluateAsync<string[]>("errors"));
    }

    [BrowserFact]
    public async Task The_views_for_activities_stay_open_when_the_application_replaces_a_view_at_the_servers_limit()
    {
        var page = await OpenTenRowsWithOwnClientAsync();
        await ChangeViewsAsync(page, "openViews(19, 500)");

        await ChangeViewsAsync(page, "views.pop().close(); openViews(1, 500)");

        Assert.Empty(await page.EvaluateAsync<string[]>("errors"));
        await Assertions.Expect(page.GetByLabel("zoe is editing")).ToHaveCountAsync(10);
    }

    [BrowserFact]
    public async Task The_views_for_activities_give_way_after_their_elements_were_removed()
    {
        var page = await OpenTenRowsWithOwnClientAsync();

        // Removed elements keep their views until a timer ends.
        var now = DateTime.UtcNow;
        await page.Clock.SetFixedTimeAsync(now);
        await page.Clock.PauseAtAsync(now);
        await page.EvaluateAsync("document.querySelector('main').remove(); openViews(90, 1)");
        await Expect.UntilAsync(() => Traffic.CallsOf("UnwatchPresenceView") == 10, "the views for activities to be closed");
        await page.Clock.ResumeAsync();

        await page.WaitForFunctionAsync("views.every(view => view.status === 'active')");
        Assert.Empty(await page.EvaluateAsync<string[]>("errors"));
    }

    [BrowserFact]
    public async Task A_view_for_activities_gives_way_although_its_authorization_is_slow()
    {
        var page = await OpenTenRowsWithOwnClientAsync();
        await TrackUsersAsync(11, "late");
        await page.EvaluateAsync("document.body.insertAdjacentHTML('beforeend', '<presence-avatars id=late topic=late max=11>')");
        await page.HasStateAsync("#late", "active");
        await page.EvaluateAsync("document.querySelector('main').remove()");
        await Expect.UntilAsync(() => Traffic.CallsOf("UnwatchPresenceView") == 20, "both views of each row to be closed");
        await ChangeViewsAsync(page, "openViews(98, 1)");
        var (asked, released) = (new TaskCompletionSource(), new TaskCompletionSource());
        TopicReleased = _ => asked.TrySetResult() ? released.Task : Task.CompletedTask;
        await TrackAsync("zoe", topic: "late");
        await Expect.UntilAsync(() => asked.Task.IsCompleted, "the view for activities to reach the authorizer");

        await page.EvaluateAsync("openViews(1, 1)");
        await Expect.UntilAsync(() => Traffic.Received.Any(frame => frame.Contains("ViewsMax", StringComparison.Ordinal)), "a rejection");
        released.SetResult();

        await page.WaitForFunctionAsync("views.every(view => view.status === 'active')");
        Assert.Empty(await page.EvaluateAsync<string[]>("errors"));
    }

    private static async Task ChangeViewsAsync(IPage page, string script)
    {
        await page.EvaluateAsync(script);
        await page.WaitForFunctionAsync("views.every(view => view.status === 'active')");
    }

    private async Task<IPage> OpenTenRowsWithOwnClientAsync()
    {
        var head = $$"""
            <script type="module">
              import { configure, PresenceClient } from "{{Script}}";
              window.client = new PresenceClient("/hubs/presence");
              configure({ client });
              Object.assign(window, { views: [], errors: [] });
              window.openViews = (count, limit) => {
                while (count-- > 0) {
                  const view = client.watchPage(`own:${views.length}`, { limit });
                  view.addListener("status", (_, error) => error && errors.push(error.code));
                  views.push(view);
                }
              };
            </script>
            """;
        var page = await OpenAsync("ann", await FillRowsAsync(10, max: 11), head);
        await Assertions.Expect(page.GetByLabel("zoe is editing")).ToHaveCountAsync(10);
        return page;
    }
}
