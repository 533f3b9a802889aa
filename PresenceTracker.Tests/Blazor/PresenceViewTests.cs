using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Blazor;

/// <summary><see cref="PresenceView"/> behaves the same in Blazor Server and in WebAssembly.</summary>
public sealed class PresenceViewTests : WebServerTest
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_view_joins_updates_and_leaves_as_its_parameters_change(bool isBrowser)
    {
        var app = DisposeAfterTest(
            await HubApp.StartAsync("presence.leave-grace = 1 h", map: HubApp.SignInByQuery, add: services =>
                services.AddServerSideBlazor().AddPresence()
            )
        );
        await using var subscription = await app.Tracker.SubscribeAsync(Room);
        var visitor = await OpenAsync(app, isBrowser, user: null);
        await visitor.SetAsync(Room, "changed before the join was answered");
        await visitor.ShowsAsync("0:");
        var ann = await OpenAsync(app, isBrowser, "ann");
        await Task.WhenAll(ann.ShowsAsync("1:ann here"), visitor.ShowsAsync("1:ann here"));

        await ann.SetAsync(Room, "busy");
        await visitor.ShowsAsync("1:ann busy");
        await ann.SetAsync("room:2", "busy");
        await visitor.ShowsAsync("0:");
        await Expect.UntilAsync(() => app.Tracker.List("room:2").Contains("ann"), "ann to be in the other room");

        // Two components on each page share one presence.
        List<PresenceEventKind> events = [];
        while (!events.Contains(PresenceEventKind.Left))
            events.AddRange((await subscription.NextAsync()).Events.Select(next => next.Kind));
        Assert.Equal([PresenceEventKind.Joined, PresenceEventKind.Updated, PresenceEventKind.Left], events);

        await app.Tracker.BanAsync("ann", TimeSpan.FromHours(1), "spam", Room);
        await ann.SetAsync(Room, "back");
        await ann.ShowsAsync("spam</p>");
        Assert.DoesNotContain("presence-removed", await visitor.HtmlAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task In_the_browser_a_join_that_fails_once_is_retried_and_its_error_cleared()
    {
        var app = DisposeAfterTest(await HubApp.StartAsync(map: HubApp.SignInByQuery, authorizer: new ThrowsOnceAuthorizer()));

        var ann = await OpenAsync(app, isBrowser: true, "ann");

        await ann.ShowsAsync("1:ann here");
        await ann.ShowsAsync("<li>ann</li>");
        Assert.DoesNotContain("presence-removed", await ann.HtmlAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task In_the_browser_a_change_of_the_topic_joins_before_it_leaves_and_renders_publish_nothing()
    {
        var calls = new CallRecorder();
        var app = DisposeAfterTest(
            await HubApp.StartAsync(map: HubApp.SignInByQuery, add: services => services.AddSignalR(options => options.AddFilter(calls)))
        );
        var ann = await OpenAsync(app, isBrowser: true, "ann");
        await ann.ShowsAsync("1:ann here");
        calls.Methods.Clear();

        await ann.SetAsync(Room, "here");
        await ann.SetAsync("room:2", "here");

        await Expect.UntilAsync(() => !app.Tracker.List(Room).Contains("ann"), "ann to leave the first room");
        Assert.Equal(["Join", "Leave"], calls.Methods);
    }

    [Fact]
    public async Task Missing_services_cause_an_error_that_names_AddPresenceClient()
    {
        await using var services = new ServiceCollection().BuildServiceProvider();
        await using var page = new Page(services);

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(page.OpenAsync);
        Assert.Contains("AddPresenceClient()", failure.Message, StringComparison.Ordinal);
    }

    private async Task<Page> OpenAsync(HubApp app, bool isBrowser, string? user)
    {
        IServiceProvider services;
        if (isBrowser)
        {
            services = DisposeAfterTest(InteractivePage.BrowserServices(app, user));
        }
        else
        {
            var circuit = DisposeAfterTest(new BlazorPage(app.Services, user));
            await circuit.ConnectAsync();
            services = circuit.Services;
        }

        var page = DisposeAfterTest(new Page(services));
        await page.OpenAsync();
        return page;
    }

    private sealed record Me(string Status);

    private sealed class ThrowsOnceAuthorizer : OpenAuthorizer
    {
        private int _calls;

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => _calls++ == 0 ? throw new IOException("The database is unreachable.") : new(PresenceAccess.Allowed);
    }

    private sealed class CallRecorder : IHubFilter
    {
        public ConcurrentQueue<string> Methods { get; } = [];

        public ValueTask<object?> InvokeMethodAsync(
            HubInvocationContext invocationContext,
            Func<HubInvocationContext, ValueTask<object?>> next
        )
        {
            Methods.Enqueue(invocationContext.HubMethodName);
            return next(invocationContext);
        }
    }

    private sealed class Page(IServiceProvider services) : InteractivePage(services)
    {
        private readonly Content _content = new();

        public Task OpenAsync() => RenderAsync(_content);

        public Task SetAsync(string topic, string status) => _content.SetAsync(topic, status);
    }

    private sealed class Content : ComponentBase
    {
        private (string Topic, string Status) _state = (Room, "here");

        public Task SetAsync(string topic, string status) =>
            InvokeAsync(() =>
            {
                _state = (topic, status);
                StateHasChanged();
            });

        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            RenderFragment<IReadOnlyCollection<ListedKey>> template = users =>
                content =>
                    content.AddContent(
                        0,
                        $"{users.Count}:{string.Join(',', users.Select(user => $"{user.Key} {Assert.Single(user.Metas).As<Me>().Status}"))}"
                    );
            builder.OpenComponent<PresenceView>(0);
            builder.AddComponentParameter(1, nameof(PresenceView.Topic), _state.Topic);
            builder.AddComponentParameter(2, nameof(PresenceView.Meta), new Me(_state.Status));
            builder.AddComponentParameter(3, nameof(PresenceView.ChildContent), template);
            builder.CloseComponent();
            builder.OpenComponent<PresenceView>(4);
            builder.AddComponentParameter(5, nameof(PresenceView.Topic), _state.Topic);
            builder.CloseComponent();
        }
    }
}
