using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using PresenceTracker.Blazor;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>Each call of the application's code has its own trace, and the rest of its connection's ambient state.</summary>
public sealed class CallbackTraceTests : WebServerTest
{
    private const string Topic = "realtime:a";

    private static readonly CultureInfo Culture = new("");

    private readonly Recorder _calls = new();

    [Theory]
    [MemberData(nameof(SessionTest.Protocols), MemberType = typeof(SessionTest))]
    public async Task Each_request_and_recheck_of_a_client_has_its_own_trace(ClientProtocol protocol)
    {
        var app = await StartAsync();
        var bob = DisposeAfterTest(await FrameClient.ConnectAsync(app, protocol, "bob"));
        await bob.SucceedsAsync(bob.JoinAsync(Topic));

        await AssertNewTracesAsync("stamp", _ => bob.SendAsync(Topic, "said"));
        await AssertNewTracesAsync("join", _ => app.Tracker.ReauthorizeAsync("bob"));
    }

    [Fact]
    public async Task Each_call_of_OnUserOnline_has_its_own_trace()
    {
        var app = await StartAsync();
        await DisposeAfterTest(await UsersClient.ConnectAsync(app, "bob")).ReceivesAsync("list bob");

        await AssertNewTracesAsync("online", key => app.Tracker.TrackAsync("online", key, Owner.Connection(key)));
    }

    [Fact]
    public async Task Each_new_topic_of_an_event_stream_is_checked_in_its_own_trace()
    {
        var app = await StartAsync();
        await DisposeAfterTest(await EventReader.OpenAsync(app.Http, "/api/events?user=bob")).NextAsync();

        await AssertNewTracesAsync("list", topic => app.Tracker.TrackAsync(topic, "ann", Owner.Connection(topic)));
    }

    [Fact]
    public async Task An_ordinary_request_is_checked_in_the_trace_of_that_request()
    {
        var app = await StartAsync();

        await app.GetAsync("/api/topics/a/presences?user=bob");

        var request = Assert.Single(_calls.Of("open"));
        Assert.Equal([request], _calls.Of("list"));
        Assert.Equal([request], _calls.Of("hidden"));
    }

    [Fact]
    public async Task Each_message_that_a_Blazor_page_sends_or_receives_has_its_own_trace()
    {
        var (app, chat) = (await StartAsync(), new ChatPage { OnMessage = _ => Task.FromResult(_calls.Record("message")) });
        await OpenPageAsync(app, chat);

        await AssertNewTracesAsync("stamp", text => chat.Messages.TrySendAsync("other", text));
        await AssertNewTracesAsync("message", text => app.Tracker.PublishAsync(Room, "new_msg", text));
    }

    [Fact]
    public async Task Each_update_of_a_Blazor_template_has_its_own_trace()
    {
        var app = await StartAsync();
        await OpenPageAsync(app, new ListPage(room => ChatPage.Text($"{_calls.Record(room.KeyCount > 0 ? "render" : "empty")}")));

        await AssertNewTracesAsync("render", key => app.Tracker.TrackAsync(Room, key, Owner.Connection(key)));
    }

    [Fact]
    public async Task A_Blazor_template_shows_an_error_in_its_own_trace()
    {
        var app = await StartAsync();
        await OpenPageAsync(app, new TypingPage(typing => ChatPage.Text($"{_calls.Record(typing.Error is null ? "render" : "error")}")));

        await app.Tracker.BanAsync("bob", TimeSpan.FromHours(1));

        await Expect.UntilAsync(() => _calls.Of("error").Length > 0, "the error to be shown");
        Assert.NotEqual(Assert.Single(_calls.Of("open")).Trace, _calls.Of("error")[0].Trace);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_Blazor_page_learns_of_a_ban_or_kick_with_its_own_ambient_state(bool isBan)
    {
        var app = await StartAsync();
        await _calls.OpenAsync(async () =>
        {
            var circuit = DisposeAfterTest(new BlazorPage(app.Services, "bob"));
            circuit.Presence.Removed += (_, _) => _calls.Record("removed");
            await circuit.ConnectAsync();
            await circuit.Presence.JoinAsync(Room);
        });

        if (isBan)
            await app.Tracker.BanAsync("bob", TimeSpan.FromHours(1));
        else
            await app.Tracker.DisconnectAsync("bob", "spam");

        await Expect.UntilAsync(() => _calls.Of("removed").Length > 0, "the removal");
        Assert.All(_calls.Of("removed"), call => Assert.Equal((true, "connection"), (call.HasCulture, call.LogScope)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_checks_of_a_socket_frame_share_a_trace_with_the_baggage_of_its_connection(bool isListening)
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => isListening && source.Name == "PresenceTracker.Callbacks",
            Sample = (ref _) => ReferenceEquals(CultureInfo.CurrentCulture, Culture) ? ActivitySamplingResult.AllData : default,
        };
        ActivitySource.AddActivityListener(listener);
        _calls.Baggage = "acme";
        var bob = DisposeAfterTest(await SocketClient.ConnectAsync((await StartAsync()).Url));

        await bob.JoinAsync(Room, """{"key":"bob"}""");

        var join = Assert.Single(_calls.Of("join"));
        Assert.Equal([join], _calls.Of("hidden"));
        Assert.NotEqual(Assert.Single(_calls.Of("open")).Trace, join.Trace);
        Assert.Equal("acme", join.Baggage);
    }

    [Fact]
    public async Task An_authorizer_reads_the_tags_of_its_connection_without_a_listener()
    {
        var bob = DisposeAfterTest(await SocketClient.ConnectAsync((await StartAsync()).Url));

        await bob.JoinAsync(Room, """{"key":"bob"}""");
        await bob.JoinAsync("room:2", """{"key":"bob"}""");

        Assert.Equal(["free", "free"], _calls.Of("join").Select(call => call.Plan));
    }

    private async Task AssertNewTracesAsync(string callback, Func<string, Task> cause)
    {
        foreach (var name in (string[])["first", "second"])
        {
            var earlier = _calls.Of(callback);
            await cause(name).InTime();
            await Expect.UntilAsync(() => _calls.Of(callback).Length > earlier.Length, $"the {name} call of {callback}");

            var call = _calls.Of(callback)[^1];
            Assert.DoesNotContain(call.Trace, earlier.Concat(_calls.Of("open")).Select(other => other.Trace));
            Assert.Equal((true, "connection"), (call.HasCulture, call.LogScope));
        }
    }

    private async Task<HubApp> StartAsync() =>
        DisposeAfterTest(
            await HubApp.StartAsync(
                authorizer: _calls,
                configure: HubApp.TrustAuthorizer,
                add: services =>
                {
                    TestTokens.AddTo(services.AddSingleton<TimeProvider>(TestTokens.NewClock()));
                    services.Configure<HubOptions>(hubs => hubs.AddFilter(new ConnectedSpan()));
                    UsersHub.AddTo(services, options => options.OnUserOnline = (_, _) => Task.FromResult(_calls.Record("online")));
                    services.AddServerSideBlazor().AddPresence();
                },
                map: app =>
                {
                    app.Use((HttpContext context, RequestDelegate next) => _calls.OpenAsync(() => next(context)));
                    UsersHub.Map(app);
                }
            )
        );

    private Task OpenPageAsync(HubApp app, IComponent content) =>
        _calls.OpenAsync(async () =>
        {
            var circuit = DisposeAfterTest(new BlazorPage(app.Services, "bob"));
            await circuit.ConnectAsync();
            await DisposeAfterTest(new ServerPage(circuit.Services)).RenderAsync(content);
        });

    private sealed record Call(ActivityTraceId Trace, bool HasCulture, string LogScope, string? Baggage, string Plan);

    /// <summary>Stands in for SignalR's own span, because a listener for that would affect the other tests.</summary>
    private sealed class ConnectedSpan : IHubFilter
    {
        public async Task OnConnectedAsync(HubLifetimeContext context, Func<HubLifetimeContext, Task> next)
        {
            using var span = new Activity("connected").Start();
            await next(context);
        }
    }

    private sealed class ServerPage(IServiceProvider services) : InteractivePage(services)
    {
        protected override IComponentRenderMode GetComponentRenderMode(IComponent component) => RenderMode.InteractiveServer;
    }

    private sealed class TypingPage(RenderFragment<PresenceTyping> template) : ComponentBase
    {
        protected override void BuildRenderTree(RenderTreeBuilder builder) =>
            builder.AddContent(0, ChatPage.Component<PresenceTyping>(_ => { }, ("Topic", Room), ("ChildContent", template)));
    }

    private sealed class ListPage(RenderFragment<TopicView> template) : ComponentBase
    {
        protected override void BuildRenderTree(RenderTreeBuilder builder) =>
            builder.AddContent(
                0,
                ChatPage.Component<PresenceList>(_ => { }, ("Topic", Room), ("WatchOnly", true), ("ChildContent", template))
            );
    }

    private sealed class Recorder : IPresenceAuthorizer
    {
        private readonly ConcurrentQueue<(string Callback, Call Call)> _calls = [];
        private readonly LoggerExternalScopeProvider _scopes = new();

        public string? Baggage { get; set; }

        public Call[] Of(string callback) => [.. _calls.Where(each => each.Callback == callback).Select(each => each.Call)];

        public async Task OpenAsync(Func<Task> connection)
        {
            using var span = new Activity("open").AddTag("plan", "free").Start();
            if (Baggage is not null)
                span.AddBaggage("tenant", Baggage);
            using var scope = _scopes.Push("connection");
            CultureInfo.CurrentCulture = Culture;
            Record("open");
            await connection();
        }

        public PresenceAccess Record(string callback)
        {
            var plan = $"{Activity.Current?.GetTagItem("plan")}";
            using var span = new Activity(callback).Start();
            var scopes = new StringBuilder();
            _scopes.ForEachScope((scope, text) => text.Append(scope), scopes);
            var hasCulture = ReferenceEquals(CultureInfo.CurrentCulture, Culture);
            _calls.Enqueue((callback, new(span.TraceId, hasCulture, $"{scopes}", span.GetBaggageItem("tenant"), plan)));
            return PresenceAccess.Allowed;
        }

        public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            new(Record("join"));

        public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken token) => new(Record("list"));

        public ValueTask<PresenceAccess> MayWatchAsync(PresenceCaller caller, IReadOnlyCollection<string> keys, CancellationToken token) =>
            new(PresenceAccess.Allowed);

        public ValueTask<TopicMessage> StampMessageAsync(PresenceCaller caller, TopicMessage message, CancellationToken token)
        {
            Record("stamp");
            return new(message);
        }

        public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken token)
        {
            Record("hidden");
            return new([]);
        }
    }
}
