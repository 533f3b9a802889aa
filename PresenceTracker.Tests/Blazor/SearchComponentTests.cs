using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Blazor;

public sealed class SearchComponentTests : WebServerTest
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_page_view_shows_the_live_matches_of_its_search(bool isBrowser)
    {
        var app = DisposeAfterTest(
            await HubApp.StartAsync(
                add: services => services.AddServerSideBlazor().AddPresence(),
                map: HubApp.SignInByQuery,
                configure: options => options.SortBy = "name"
            )
        );
        await Task.WhenAll(NameAsync("Jane Doe"), NameAsync("Ann Lee"));
        var circuit = isBrowser ? null : DisposeAfterTest(new BlazorPage(app.Services, "ann"));
        await (circuit?.ConnectAsync() ?? Task.CompletedTask);
        var page = DisposeAfterTest(
            new InteractivePage(circuit?.Services ?? DisposeAfterTest(InteractivePage.BrowserServices(app, "ann")))
        );

        await page.RenderAsync(new Members());
        await page.ShowsOnlyAsync("Jane Doe of 1, more: False");
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => NameAsync($"Zoe{number} Doe")));

        await page.ShowsOnlyAsync("Jane Doe of 100, more: True");

        Task NameAsync(string name) => app.Tracker.TrackAsync(Room, name, Owner.Connection(name), new { name });
    }

    private sealed class Members : ComponentBase
    {
        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            RenderFragment<ListedPage> content = page =>
                rows => rows.AddContent(0, $"{page.Users.FirstOrDefault()?.Key} of {page.Total}, more: {page.HasMore}");
            builder.OpenComponent<PresencePageView>(0);
            builder.AddComponentParameter(1, nameof(PresencePageView.Topic), Room);
            builder.AddComponentParameter(2, nameof(PresencePageView.Search), "doe");
            builder.AddComponentParameter(3, nameof(PresencePageView.ChildContent), content);
            builder.CloseComponent();
        }
    }
}
