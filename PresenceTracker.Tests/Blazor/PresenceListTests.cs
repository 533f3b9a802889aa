using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.HtmlRendering.Infrastructure;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Blazor;

namespace PresenceTracker.Tests.Blazor;

/// <summary><see cref="PresenceList"/> on an interactive page.</summary>
public sealed class PresenceListTests : WebServerTest
{
    [Fact]
    public async Task Setting_the_key_replaces_the_guest_presence()
    {
        var node = DisposeAfterTest(PresenceNode.StartInMemory());
        await node.Tracker.Ready.InTime();
        await using var application = BlazorPage.Application(node);
        await using var page = new BlazorPage(application);
        await page.ConnectAsync();
        await using var renderer = new InteractiveRenderer(page.Services);
        var shown = new TaskCompletionSource<Welcome>();
        await renderer.Dispatcher.InvokeAsync(() =>
            renderer
                .BeginRenderingComponent(
                    typeof(Welcome),
                    ParameterView.FromDictionary(
                        new Dictionary<string, object?> { [nameof(Welcome.Shown)] = (Action<Welcome>)(it => shown.TrySetResult(it)) }
                    )
                )
                .QuiescenceTask
        );
        await Expect.UntilAsync(() => node.Tracker.List(Room).KeyCount == 1, "the guest to be listed");
        await page.Presence.JoinAsync(Room, key: null, new { page = 3 });

        // Rendering the component again without a Meta parameter must keep the existing meta.
        var welcome = await shown.Task;
        await welcome.ShowAsync(null);
        Assert.Equal("""{"page":3}""", Assert.Single(node.Tracker.List(Room)).Meta.ToString());
        await page.Presence.LeaveAsync(Room);

        await welcome.ShowAsync("ann");

        await Expect.UntilAsync(() => node.Tracker.List(Room).Keys.SequenceEqual(["ann"]), "ann to be listed");
    }

    [Fact]
    public async Task Changing_the_topic_joins_the_new_one_before_leaving_the_old_one()
    {
        // With one shard, the events of different topics keep their order.
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync("presence.shards = 1", add: services => services.AddServerSideBlazor().AddPresence())
        );
        await using var events = await app.Tracker.SubscribeEventsAsync();
        await using var page = new BlazorPage(app.Services, "ann");
        await page.ConnectAsync();
        await using var renderer = new InteractiveRenderer(page.Services);
        var chat = new Chat();
        await renderer.Dispatcher.InvokeAsync(() => renderer.BeginRenderingComponent(chat, ParameterView.Empty).QuiescenceTask);

        await chat.OpenAsync("room:2");

        var changes = await events.Events().Take(3).ToListAsync().AsTask().InTime();
        Assert.Equal(
            ["Joined room:1", "Joined room:2", "Left room:1"],
            changes.Select(it => $"{it.Change.Kind} {it.Change.Presence.Topic}")
        );
    }

    private sealed class Chat : ComponentBase
    {
        private string _topic = "room:1";

        public Task OpenAsync(string topic) =>
            InvokeAsync(() =>
            {
                _topic = topic;
                StateHasChanged();
            });

        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            builder.OpenComponent<PresenceList>(0);
            builder.AddAttribute(1, nameof(PresenceList.Topic), _topic);
            builder.CloseComponent();
        }
    }

    private sealed class InteractiveRenderer(IServiceProvider services) : StaticHtmlRenderer(services, NullLoggerFactory.Instance)
    {
        protected override RendererInfo RendererInfo { get; } = new("Server", isInteractive: true);
    }

    private sealed class Welcome : ComponentBase
    {
        private string? _name;

        [Parameter]
        public Action<Welcome>? Shown { get; set; }

        public Task ShowAsync(string? name) =>
            InvokeAsync(() =>
            {
                _name = name;
                StateHasChanged();
            });

        protected override void OnInitialized() => Shown!(this);

        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            builder.OpenComponent<PresenceList>(0);
            builder.SetKey(_name ?? "");
            builder.AddAttribute(1, nameof(PresenceList.Topic), Room);
            if (_name is not null)
                builder.AddAttribute(2, nameof(PresenceList.Key), _name);
            builder.AddAttribute(
                3,
                nameof(PresenceList.ChildContent),
                (RenderFragment<PresenceTracker.Protocol.Presences.TopicView>)(_ => _ => { })
            );
            builder.CloseComponent();
        }
    }
}
