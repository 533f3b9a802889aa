using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using PresenceTracker.Blazor;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Blazor;

/// <summary>An open page gets another user, as when Blazor refreshes a circuit's authentication after a sign-in in another tab.</summary>
public sealed class UserChangeTests : WebServerTest
{
    private const string Outsider = "eve";

    private readonly RoomPage _content = new();
    private Tracker _tracker = null!;
    private BlazorPage _circuit = null!;
    private InteractivePage _page = null!;

    [Theory]
    [InlineData("ann")]
    [InlineData(Outsider)]
    [InlineData(null)]
    public async Task Components_without_a_key_rejoin_as_the_new_user(string? first)
    {
        await OpenAsync(first);

        _circuit.SetUser("bob");

        await ListsOnlyAsync("bob");
        await RenderAgainAsync("bob");
    }

    [Theory]
    [InlineData("ann")]
    [InlineData("bob")]
    public async Task Components_rejoin_after_a_sign_out_and_a_sign_in(string next)
    {
        await OpenAsync("ann");
        _circuit.SetUser(null);
        await _page.ShowsAsync("signed out");

        _circuit.SetUser(next);

        await ListsOnlyAsync(next);
    }

    [Fact]
    public async Task A_render_after_a_sign_out_lists_a_guest()
    {
        _content.Keys = [null, null];
        await OpenAsync("ann");

        _circuit.SetUser(null);

        await RenderAgainAsync(await _circuit.Presence.GetKeyAsync());
    }

    [Fact]
    public async Task The_new_user_does_not_inherit_access()
    {
        await OpenAsync("ann");

        _circuit.SetUser(Outsider);

        await _page.WaitForHtmlAsync("only rejections", html => html.Contains("Members only.") && !html.Contains("users("));
        await Expect.UntilAsync(() => _tracker.List(Room).KeyCount == 0, "ann to leave");
    }

    [Fact]
    public async Task Bans_and_kicks_follow_the_new_user()
    {
        await OpenAsync("ann");
        await _tracker.BanAsync("ann", TimeSpan.FromHours(1), "spam", Room);
        await _page.ShowsAsync("spam");

        _circuit.SetUser("bob");
        await ListsOnlyAsync("bob");
        var kicked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _tracker.UserRemoved += (_, _) => kicked.TrySetResult();
        await _tracker.DisconnectAsync("ann");
        await kicked.Task.InTime();
        await RenderAgainAsync("bob");

        await _tracker.DisconnectAsync("bob", "Goodbye.");
        await _page.WaitForHtmlAsync("the kick", html => html.Contains("Goodbye.") && !html.Contains("users("));
    }

    [Fact]
    public async Task A_refresh_of_the_same_user_does_not_undo_a_kick()
    {
        await OpenAsync("ann");
        await _tracker.DisconnectAsync("ann", "Goodbye.");
        await Expect.UntilAsync(() => _circuit.Presence.Find(Room)?.Removal is not null, "the kick");

        _circuit.SetUser("ann");
        await _content.RenderAgainAsync();
        await _circuit.Presence.Joins.WaitAsync(Room).InTime();

        Assert.Empty(_tracker.List(Room));
    }

    [Theory]
    [InlineData("ann")]
    [InlineData("bob")]
    public async Task Components_that_have_the_user_ID_as_their_key_do_not_fail_the_page(string nextKey)
    {
        _content.Keys = ["ann", "ann"];
        await OpenAsync("ann");

        _circuit.SetUser("bob");
        await _page.ShowsAsync("users(bob)");
        _content.Keys = [nextKey, nextKey];

        await RenderAgainAsync("bob");
    }

    [Fact]
    public async Task A_join_from_code_is_reported_as_removed()
    {
        await OpenAsync(user: null);
        var removed = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        _circuit.Presence.Removed += (topic, _) => removed.TrySetResult(topic);
        await _circuit.Presence.JoinAsync(Room).InTime();

        _circuit.SetUser("bob");

        await ListsOnlyAsync("bob");
        Assert.Equal(Room, await removed.Task.InTime());
    }

    [Fact]
    public async Task Messages_are_sent_and_received_as_the_new_user()
    {
        var chat = new ChatPage { Topic = Room };
        await OpenAsync("ann", chat);
        Assert.True(await chat.Messages.TrySendAsync("new_msg", "hi").InTime());
        await _page.ShowsAsync("ann:hi");

        _circuit.SetUser("bob");
        await Expect.UntilAsync(() => _tracker.List(Room).Contains("bob"), "bob to be listed");

        Assert.True(await chat.Messages.TrySendAsync("new_msg", "hi").InTime());
        await _page.ShowsAsync("bob:hi");
    }

    [Fact]
    public async Task Messages_work_for_the_new_user_after_another_login_has_replaced_the_former_one()
    {
        var chat = new ChatPage { Topic = Room };
        var app = await OpenAsync("ann", chat, options =>
            (options.ConnectionsPerKeyMax, options.ConnectionsPerKeyPolicy) = (1, ConnectionsPerKeyPolicy.CloseOldest)
        );
        Assert.True(await chat.Messages.TrySendAsync("new_msg", "hi").InTime());
        var newer = DisposeAfterTest(new BlazorPage(app.Services, "ann"));
        await newer.ConnectAsync();
        await newer.Presence.JoinAsync(Room).InTime();
        await Expect.UntilAsync(() => _circuit.Presence.Find(Room)?.Removal is not null, "the first page to be replaced");
        Assert.False(await chat.Messages.TrySendAsync("new_msg", "late").InTime());

        _circuit.SetUser("bob");
        await Expect.UntilAsync(() => _tracker.List(Room).Contains("bob"), "bob to be listed");

        Assert.True(await chat.Messages.TrySendAsync("new_msg", "hi").InTime());
        await _page.ShowsAsync("bob:hi");
    }

    [Fact]
    public async Task A_component_with_the_former_users_key_stays_out_after_the_new_user_has_left()
    {
        _content.Keys = ["ann"];
        await OpenAsync("ann");
        _circuit.SetUser("bob");
        await _page.ShowsAsync("users(bob)");

        _content.HasTrackPresence = false;
        await _content.RenderAgainAsync();
        await Expect.UntilAsync(() => !_tracker.List(Room).Contains("bob"), "bob to leave");
        await _content.RenderAgainAsync();
        await _circuit.Presence.Joins.WaitAsync(Room).InTime();

        Assert.Empty(_tracker.List(Room));
    }

    private Task ListsOnlyAsync(string key) => _page.ShowsOnlyAsync($"users({key})users({key})");

    private async Task RenderAgainAsync(string key)
    {
        await _content.RenderAgainAsync();
        await _circuit.Presence.Joins.WaitAsync(Room).InTime();

        Assert.Empty(_content.Errors);
        await Expect.UntilAsync(
            () => _tracker.List(Room) is { MetaCount: 1 } room && room.GetByKey(key).Any(presence => $"{presence.Meta}" == """{"n":1}"""),
            $"only {key} to be listed, with the new meta"
        );
    }

    private async Task<HubApp> OpenAsync(string? user, IComponent? content = null, Action<PresenceHubOptions>? configure = null)
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(authorizer: new MembersOnly(), configure: configure, add: services =>
                services.AddServerSideBlazor().AddPresence()
            )
        );
        (_tracker, _circuit) = (app.Tracker, DisposeAfterTest(new BlazorPage(app.Services, user)));
        await _circuit.ConnectAsync();
        _page = DisposeAfterTest(new RecordingPage(_circuit.Services, _content.Errors));
        await _page.RenderAsync(content ?? _content).InTime();
        Assert.Empty(_content.Errors);
        return app;
    }

    private sealed class RecordingPage(IServiceProvider services, ConcurrentQueue<Exception> errors) : InteractivePage(services)
    {
        protected override void HandleException(Exception exception) => errors.Enqueue(exception);

        protected override IComponentRenderMode GetComponentRenderMode(IComponent component) => RenderMode.InteractiveServer;
    }

    /// <summary>Has a <see cref="TrackPresence"/>, a list that only watches, and a joining list for each key.</summary>
    private sealed class RoomPage : ComponentBase
    {
        private int _renders;

        public string?[] Keys { get; set; } = [null];

        public bool HasTrackPresence { get; set; } = true;

        /// <summary>Each would end a circuit.</summary>
        public ConcurrentQueue<Exception> Errors { get; } = [];

        public Task RenderAgainAsync() => InvokeAsync(StateHasChanged);

        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            RenderFragment<TopicView> users = room => ChatPage.Text($"users({string.Join(',', room.Keys)})");
            (string, object?)[] common = [("Topic", Room), ("Meta", new { n = _renders++ })];
            if (HasTrackPresence)
                builder.AddContent(0, ChatPage.Component<TrackPresence>(_ => { }, common));
            builder.AddContent(1, ChatPage.Component<PresenceList>(_ => { }, [.. common, ("ChildContent", users), ("WatchOnly", true)]));
            foreach (var key in Keys)
                builder.AddContent(2, ChatPage.Component<PresenceList>(_ => { }, [.. common, ("ChildContent", users), ("Key", key)]));
        }
    }

    private sealed class MembersOnly : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            MayListAsync(caller, topic, token);

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(caller.UserId == Outsider ? PresenceAccess.Refused("Members only.") : PresenceAccess.Allowed);
    }
}
