using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.Blazor;

/// <summary>A router replaces the component that has joined a topic. The page's clock moves only when a test advances it.</summary>
public sealed class PageChangeTests : WebServerTest
{
    private static readonly TimeSpan Hold = TimeSpan.FromMilliseconds(500);

    private readonly FakeTimeProvider _time = new();
    private readonly Pages _pages = new();
    private readonly SlowAuthorizer _authorizer = new();
    private Tracker _tracker = null!;
    private BlazorPage _circuit = null!;
    private IAsyncEnumerator<string> _events = null!;

    public static TheoryData<bool> InBothModes => [false, true];

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task A_component_that_replaces_another_takes_over_its_presence(bool isBrowser)
    {
        await OpenAsync(isBrowser);

        for (var number = 0; number < 10; number++)
        {
            await _pages.ShowAsync<PresenceView>(Room, meta: null);
            await NextEventsAreAsync("Updated room:1");
            await _pages.ShowAsync<TrackPresence>(Room, new { number });
            await NextEventsAreAsync("Updated room:1");
        }
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task The_user_stays_while_the_next_page_loads_and_leaves_half_a_second_after_the_last_page(bool isBrowser)
    {
        await OpenAsync(isBrowser);

        await _pages.ClearAsync();
        _time.Advance(Hold * 0.9);
        await _tracker.TrackAsync("other", "bob", Owner.Connection("bob"));
        await _pages.ShowAsync<TrackPresence>(Room, new { number = 2 });
        await NextEventsAreAsync("Joined other", "Updated room:1");

        await _pages.ClearAsync();
        _time.Advance(Hold);
        await NextEventsAreAsync("Left room:1");
    }

    [Theory]
    [MemberData(nameof(InBothModes))]
    public async Task The_user_stays_in_a_topic_that_the_next_page_joins_after_another_one(bool isBrowser)
    {
        await OpenAsync(isBrowser);

        await _pages.ShowAsync<PresenceView>("room:2", meta: null);
        await NextEventsAreAsync("Joined room:2");
        await _pages.ShowAsync<TrackPresence>(Room, new { number = 2 });
        await NextEventsAreAsync("Updated room:1");
    }

    [Fact]
    public async Task The_previous_page_does_not_keep_the_next_one_waiting_at_the_limit_of_topics()
    {
        await OpenAsync(isBrowser: true, topicsPerKeyMax: 1);

        await _pages.ShowAsync<PresenceView>("room:2", meta: null);

        await NextEventsAreAsync("Left room:1", "Joined room:2");
    }

    [Fact]
    public async Task The_user_stays_online_until_a_slow_authorizer_has_admitted_the_next_page()
    {
        await OpenAsync(isBrowser: false);
        var answer = new TaskCompletionSource();
        _authorizer.Answer = answer.Task;

        await _pages.ShowAsync<PresenceView>("room:2", meta: null);
        _time.Advance(Hold);
        await _tracker.TrackAsync("other", "bob", Owner.Connection("bob"));
        answer.SetResult();

        await NextEventsAreAsync("Joined other", "Joined room:2", "Left room:1");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Closing_the_tab_or_leaving_from_code_does_not_wait_for_a_next_page(bool closes)
    {
        await OpenAsync(isBrowser: false);
        await _pages.ClearAsync();

        await (closes ? _circuit.CloseAsync() : _circuit.Presence.LeaveAsync(Room));

        await NextEventsAreAsync("Left room:1");
    }

    private async Task OpenAsync(bool isBrowser, int? topicsPerKeyMax = null)
    {
        // With one shard, the events of different topics keep their order.
        var app = DisposeAfterTest(
            await HubApp.StartAsync(
                "presence.shards = 1, presence.leave-grace = 1 h",
                configure: options => options.TopicsPerKeyMax = topicsPerKeyMax,
                map: HubApp.SignInByQuery,
                authorizer: _authorizer,
                add: services =>
                {
                    services.AddServerSideBlazor().AddPresence();
                    if (!isBrowser)
                        HubApp.BatchingClock(_time)(services);
                }
            )
        );
        _tracker = app.Tracker;
        var events = DisposeAfterTest(await _tracker.SubscribeEventsAsync());
        _events = events.Events().Select(next => $"{next.Change.Kind} {next.Change.Presence.Topic}").GetAsyncEnumerator();
        _circuit = DisposeAfterTest(new BlazorPage(app.Services, "ann"));
        await _circuit.ConnectAsync();
        var pageServices = isBrowser ? DisposeAfterTest(InteractivePage.BrowserServices(app, "ann", _time)) : _circuit.Services;
        await DisposeAfterTest(new InteractivePage(pageServices)).RenderAsync(_pages);
        await _pages.ShowAsync<TrackPresence>(Room, new { number = 1 });
        await NextEventsAreAsync("Joined room:1");
    }

    private async Task NextEventsAreAsync(params string[] events)
    {
        foreach (var expected in events)
        {
            Assert.True(await _events.MoveNextAsync().AsTask().InTime());
            Assert.Equal(expected, _events.Current);
        }
    }

    private sealed class SlowAuthorizer : OpenAuthorizer
    {
        public Task Answer { get; set; } = Task.CompletedTask;

        public override async ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken token
        )
        {
            await Answer;
            return PresenceAccess.Allowed;
        }
    }

    private sealed class Pages : ComponentBase
    {
        private RenderFragment? _content;

        public Task ShowAsync<T>(string topic, object? meta)
            where T : IComponent => RenderAsync(ChatPage.Component<T>(_ => { }, ("Topic", topic), ("Meta", meta)));

        public Task ClearAsync() => RenderAsync(null);

        protected override void BuildRenderTree(RenderTreeBuilder builder) => builder.AddContent(0, _content);

        private Task RenderAsync(RenderFragment? content) =>
            InvokeAsync(() =>
            {
                _content = content;
                StateHasChanged();
            });
    }
}
