using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Meta types that lose values in JSON, and types that differ between the servers of a deployment.</summary>
public sealed class RoomMetaTests : GuestsTest
{
    private readonly RecordingLoggerProvider _log = new("PresenceTracker.HubRooms");

    [Fact]
    public async Task A_meta_that_would_come_back_with_another_value_is_rejected_with_the_property()
    {
        var app = await StartWithAsync<Scored>();
        var client = await ConnectAsync(app, "ann");

        Assert.Matches("'score' of the meta Scored.*setter", await client.FailsAsync("Enter", 40, Array.Empty<string>()));
        Assert.Matches("'cards' of the meta Scored", await client.FailsAsync("Enter", 0, new[] { "ace" }));

        Assert.Empty(app.Tracker.List(LobbyTopic));
    }

    [Fact]
    public async Task The_members_of_older_servers_stay_listed_after_a_required_property_is_added()
    {
        var older = await StartAsync();
        await EnterAsync(older, "Ann", "Ann");

        var newer = await StartWithAsync<Colored>(older);

        Assert.Equal("Ann", newer.Services.GetRequiredService<HubRooms<Colored>>().List(Lobby).Single().Meta.Name);
    }

    [Fact]
    public async Task A_member_that_cannot_be_read_is_logged_with_the_property()
    {
        var older = await StartAsync();
        await EnterAsync(older, "Ann", "Ann");

        var newer = await StartWithAsync<Numbered>(older);

        Assert.Empty(newer.Services.GetRequiredService<HubRooms<Numbered>>().List(Lobby));
        Assert.Matches(@"member in room lobby.*\$\.name", (await _log.NextAsync()).Item2);
    }

    private async Task<HubApp> StartWithAsync<TMeta>(HubApp? first = null) =>
        DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                first: first,
                add: services => services.AddSingleton<ILoggerProvider>(_log).AddSignalR().AddPresenceRooms<ScoredHub, TMeta>(),
                map: web => web.MapHub<ScoredHub>(GuestsHub.Path)
            )
        );

    private sealed class Scored
    {
        public int Score { get; private set; }

        public List<string> Cards { get; } = [];

        public static Scored Of(int score, string[] cards)
        {
            var meta = new Scored { Score = score };
            meta.Cards.AddRange(cards);
            return meta;
        }
    }

    private sealed record Colored(string Name)
    {
        public required string Color { get; init; }
    }

    private sealed record Numbered(int Name);

    private sealed class ScoredHub(IServiceProvider services) : Hub
    {
        public Task Enter(int score, string[] cards) =>
            services.GetRequiredService<HubRooms<Scored>>().EnterAsync(Context, Lobby, Scored.Of(score, cards));
    }
}
