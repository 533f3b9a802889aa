using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.Extensions.Logging.Abstractions;

namespace PresenceTracker.Tests.Blazor;

/// <summary>The last-seen times on an interactive page, and in static rendering.</summary>
public sealed class LastSeenComponentTests : ChatPageTest
{
    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task Last_seen_follows_joins_leaves_blocks_and_the_authorizer(bool isBrowser)
    {
        Chat.Friends = ["bob", "cat", "stranger"];
        await OpenAsync(isBrowser);
        await Page.ShowsAsync("seen(bob=unknown,cat=unknown)");

        await App.Tracker.TrackAsync("elsewhere", "bob", Owner.Connection("bob"));
        await Page.ShowsAsync("seen(bob=online,cat=unknown)");
        await App.Tracker.UntrackKeyAsync("elsewhere", "bob");
        await Page.ShowsAsync("seen(bob=recently,cat=unknown)");
        await Chat.ActAsync(() => Chat.Friends = ["bob", "ann"]);
        await Page.ShowsAsync("seen(ann=online,bob=recently)");

        await SetHiddenKeysAsync(["bob"]);
        await Page.ShowsAsync("seen(ann=online,bob=unknown)");
        await SetHiddenKeysAsync(null);
        await Page.WaitForHtmlAsync("no times", html => !html.Contains("seen(", StringComparison.Ordinal));
        await SetHiddenKeysAsync([]);
        await Page.ShowsAsync("seen(ann=online,bob=recently)");

        Task SetHiddenKeysAsync(string[]? keys)
        {
            Authorizer.HiddenKeys = keys;
            return App.Tracker.ReauthorizeAsync("ann");
        }
    }

    [Fact]
    public async Task Static_rendering_shows_the_last_seen_times_that_the_user_may_see()
    {
        await StartServerAsync();
        Authorizer.HiddenKeys = ["cat"];
        await App.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"));
        await App.Tracker.TrackAsync(Room, "cat", Owner.Connection("cat"));
        RenderFragment<IReadOnlyDictionary<string, LastSeenStatus>> template = users =>
            builder => builder.AddContent(0, string.Join(',', users.OrderBy(user => user.Key).Select(user => user.Value.IsOnline)));
        var parameters = new Dictionary<string, object?> { ["Keys"] = new[] { "bob", "cat", "stranger" }, ["ChildContent"] = template };
        await using var request = new BlazorPage(App.Services, "ann");
        await using var renderer = new HtmlRenderer(request.Services, NullLoggerFactory.Instance);

        var html = await renderer.Dispatcher.InvokeAsync(async () =>
            (await renderer.RenderComponentAsync<PresenceLastSeenView>(ParameterView.FromDictionary(parameters))).ToHtmlString()
        );

        Assert.Equal("True,False", html);
    }
}
