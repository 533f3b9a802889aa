using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>States that differ between the servers of a deployment, unusual contracts, and states that are rejected.</summary>
public sealed class RoomStateFormatTests : GuestsTest
{
    private const string Password = "hunter2";

    private readonly RecordingLoggerProvider _log = new("PresenceTracker.HubRooms");

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum OldMode
    {
        Solo,
    }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum NewMode
    {
        Solo,
        Teams,
    }

    [Fact]
    public async Task A_property_that_a_release_cannot_read_has_its_default_there_and_stays_for_the_release_that_can()
    {
        var (first, newer) = await StartWithAsync<NewGame>();
        var (_, older) = await StartWithAsync<OldGame>(first);
        var game = new NewGame("Ann", NewMode.Teams, TimeSpan.FromSeconds(5), Map: "desert");
        await newer.UpdateStateAsync(Lobby, _ => game).InTime();

        Assert.Equal(new OldGame("Ann"), (await older.ListRoomsAsync()).Single().State);
        await older.UpdateStateAsync(Lobby, state => state with { Host = "Bob" }).InTime();

        Assert.Equal(game with { Host = "Bob" }, await newer.FindStateAsync(Lobby));
        var (_, warning) = await _log.NextAsync();
        Assert.Matches("room lobby.*mode.*turn", warning);
        Assert.DoesNotContain("Teams", warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Extension_keys_that_come_and_go_leave_the_other_properties_alone()
    {
        var (_, rooms) = await StartWithAsync<Extended>();
        await rooms.UpdateStateAsync(Lobby, _ => new() { Host = "Ann" });

        for (var key = 0; key < 700; key++)
            await rooms.UpdateStateAsync(Lobby, state => new() { Host = state.Host, Others = { [$"{key}".PadLeft(80, 'k')] = key } });

        var last = await rooms.FindStateAsync(Lobby);
        Assert.Equal(("Ann", 1), (last!.Host, last.Others.Count));
    }

    [Theory]
    [InlineData(40, 0, "at most 32 levels")]
    [InlineData(1, 33_000, "at most 32768 bytes")]
    public async Task The_error_for_a_rejected_state_names_the_limit_and_does_not_quote_the_state(int depth, int length, string expected)
    {
        var (_, rooms) = await StartWithAsync<Custom>();
        var value = JsonElement.Parse($"{new string('[', depth)}\"{new string('x', length)}\"{new string(']', depth)}");

        var error = await Assert.ThrowsAnyAsync<HubException>(() => rooms.UpdateStateAsync(Lobby, _ => new(Password, value)));

        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
        Assert.DoesNotMatch($"{Password}|presence.limits", error.ToString());
        Assert.Null(await rooms.FindStateAsync(Lobby));
    }

    [Fact]
    public async Task A_state_of_32_KiB_reaches_the_other_server()
    {
        var (first, one) = await StartWithAsync<OldGame>();
        var game = new OldGame(new string('x', 32_700));
        await one.UpdateStateAsync(Lobby, _ => game).InTime();

        var (_, other) = await StartWithAsync<OldGame>(first);
        Assert.Equal(game, await other.FindStateAsync(Lobby));
        await other.UpdateStateAsync(Lobby, state => state with { Turn = 1 }).InTime();

        Assert.Equal(game with { Turn = 1 }, await one.FindStateAsync(Lobby));
    }

    [Fact]
    public async Task A_state_can_hold_a_union_whose_cases_differ_in_their_required_members()
    {
        var (_, rooms) = await StartWithAsync<Board>();

        await rooms.UpdateStateAsync(Lobby, _ => new(new Placed { Cell = 4 }));

        Assert.Equal(new Placed { Cell = 4 }, (await rooms.FindStateAsync(Lobby))?.Last?.Value);
    }

    private async Task<(HubApp App, HubRooms<Guest, TState> Rooms)> StartWithAsync<TState>(HubApp? first = null)
        where TState : class
    {
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync(first: first, add: Add));
        return (app, app.Services.GetRequiredService<HubRooms<Guest, TState>>());

        void Add(IServiceCollection services) =>
            services.AddSingleton<ILoggerProvider>(_log).AddSignalR().AddPresenceRooms<EmptyHub, Guest, TState>();
    }

    private sealed record OldGame(string Host = "", OldMode Mode = OldMode.Solo, int Turn = 30);

    private sealed record NewGame(string Host = "", NewMode Mode = NewMode.Solo, TimeSpan Turn = default, string Map = "");

    private sealed record Custom(string Password = "", JsonElement? Settings = null);

    private sealed record Board(Move? Last = null);

    [JsonUnion(TypeClassifier = typeof(JsonUnionTypeStructuralClassifier))]
    private union Move(Placed, Moved);

    private sealed record Placed
    {
        public required int Cell { get; init; }
    }

    private sealed record Moved
    {
        public required int Cell { get; init; }

        public required int From { get; init; }
    }

    private sealed class Extended
    {
        public string Host { get; init; } = "";

        [JsonExtensionData]
        public Dictionary<string, object> Others { get; init; } = [];
    }

    private sealed class EmptyHub : Hub;
}
