using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Blazor;

public sealed class ComponentJsonTests : WebServerTest
{
    [Fact]
    public async Task Components_on_the_server_write_and_read_metas_with_the_JSON_options_of_the_tracker()
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(add: services =>
                services
                    .Configure<PresenceTrackerOptions>(options => options.JsonSerializerOptions = GameJson.Default.Options)
                    .AddServerSideBlazor()
                    .AddPresence()
            )
        );
        var circuit = DisposeAfterTest(new BlazorPage(app.Services, "ann"));
        await circuit.ConnectAsync();
        var page = DisposeAfterTest(new InteractivePage(circuit.Services));

        await page.RenderAsync(new Content());

        await page.ShowsAsync("list:Ranked");
        await page.ShowsAsync("keys:Casual");
        Assert.Equal(Gamer.RankedJson, $"{Assert.Single(app.Tracker.List(Room)).Meta}");
    }

    private sealed class Content : ComponentBase
    {
        private static readonly string[] Friends = ["ann"];

        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            RenderFragment<IReadOnlyCollection<ListedKey>> list = users => content => content.AddContent(0, $"list:{ModesOf(users)}");
            RenderFragment<IReadOnlyDictionary<string, ListedKey>> keys = users =>
                content => content.AddContent(0, $"keys:{ModesOf(users.Values)}");
            builder.OpenComponent<PresenceView>(0);
            builder.AddComponentParameter(1, nameof(PresenceView.Topic), Room);
            builder.AddComponentParameter(2, nameof(PresenceView.Meta), Gamer.Ranked);
            builder.AddComponentParameter(3, nameof(PresenceView.ChildContent), list);
            builder.CloseComponent();
            builder.OpenComponent<TrackPresence>(4);
            builder.AddComponentParameter(5, nameof(TrackPresence.Topic), "online");
            builder.AddComponentParameter(6, nameof(TrackPresence.Meta), Gamer.Casual);
            builder.CloseComponent();
            builder.OpenComponent<PresenceKeysView>(7);
            builder.AddComponentParameter(8, nameof(PresenceKeysView.Topic), "online");
            builder.AddComponentParameter(9, nameof(PresenceKeysView.Keys), Friends);
            builder.AddComponentParameter(10, nameof(PresenceKeysView.ChildContent), keys);
            builder.CloseComponent();
        }

        private static string ModesOf(IEnumerable<ListedKey> users) =>
            string.Join(',', users.SelectMany(user => user.Metas).Select(meta => meta.As<Gamer>().GameMode));
    }
}
