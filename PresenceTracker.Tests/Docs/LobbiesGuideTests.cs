using System.Reflection;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.Tests.Docs;

/// <summary>Runs each recipe of the guide, as it is printed, together with the guide's first example on two servers.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class LobbiesGuideTests : WebServerTest
{
    private static readonly IReadOnlyList<Example> Recipes = Example.InGuide("lobbies.md");
    private static readonly Lazy<Assembly> Compiled = new(() =>
        Snippets.Compile(Recipes, $"{typeof(Builder).FullName!.Replace('+', '.')} builder")
    );

    private readonly List<HubApp> _servers = [];

    [Fact]
    public async Task A_game_has_one_creator_needs_its_password_and_ends_with_its_last_player()
    {
        await StartAsync("CheckPasswordAsync");
        var (ann, bob) = (await ConnectAsync(0), await ConnectAsync(1));

        var errors = await Task.WhenAll(FailureOf(ann, "Create", "A1", "ann's", "Ann"), FailureOf(bob, "Create", "A1", "bob's", "Bob"));
        var (host, guest, password) = errors[0] is null ? (ann, bob, "ann's") : (bob, ann, "bob's");

        Assert.Equal("That code is taken.", Assert.Single(errors, error => error is not null));
        Assert.Equal("No game has that code and password.", await FailureOf(guest, "Join", "A1", "guess", "Eve"));
        Assert.Equal("Join a game first.", await FailureOf(guest, "ChooseMap", "desert"));
        await guest.InvokeAsync("Join", "A1", password, "Guest");
        await Task.WhenAll(host.StopAsync(), guest.StopAsync());
        await Expect.UntilAsync(() => _servers.TrueForAll(server => !server.Tracker.RoomStates["room:A1"].IsOpen), "the close");
    }

    [Fact]
    public async Task The_check_of_the_guide_passes()
    {
        await StartAsync("GameChecks");
        var check = TypeNamed("GameChecks").GetMethod("AssertShowsBothAsync")!;

        await ((Task)check.Invoke(null, [await ConnectAsync(0), await ConnectAsync(1)])!).InTime();
    }

    [Fact]
    public async Task Players_who_arrive_at_once_fill_as_few_games_as_possible()
    {
        await StartAsync("QuickMatch");
        var players = await Task.WhenAll(Enumerable.Range(0, 10).Select(number => ConnectAsync(number % 2)));

        var codes = await Task.WhenAll(players.Select(player => player.InvokeAsync<string>("QuickMatch", "Guest"))).InTime();

        Assert.Equal(
            ["quick-1: 4", "quick-2: 4", "quick-3: 2"],
            codes.CountBy(code => code).Select(game => $"{game.Key}: {game.Value}").Order()
        );
    }

    [Fact]
    public async Task A_game_starts_once_and_then_admits_only_a_player_who_returns()
    {
        await StartAsync("JoinAsGuest");
        var (ann, bob, secret) = (await ConnectAsync(0), await ConnectAsync(1), Guid.NewGuid());
        var starts = 0;
        ann.On("Started", () => Interlocked.Increment(ref starts));
        await ann.InvokeAsync("Create", "A1", "", "Ann");
        await bob.InvokeAsync("JoinAsGuest", "A1", "", "Bob", secret);

        await Task.WhenAll(ann.InvokeAsync("SetReady", true), bob.InvokeAsync("SetReady", true));
        await Expect.UntilAsync(() => starts > 0, "the start");
        await bob.StopAsync();

        var returning = await ConnectAsync(0);
        Assert.Equal("This game is full or has started.", await FailureOf(returning, "JoinAsGuest", "A1", "", "Eve", Guid.NewGuid()));
        await returning.InvokeAsync("JoinAsGuest", "A1", "", "Bob", secret);
        await returning.InvokeAsync("SetReady", true);
        Assert.Equal((1, 2), (starts, _servers[0].Tracker.List("room:A1").KeyCount));
    }

    [Fact]
    public async Task A_turn_ends_at_its_time()
    {
        await StartAsync("options.DueAt");
        dynamic rooms = _servers[0]
            .Services.GetRequiredService(typeof(HubRooms<,>).MakeGenericType(TypeNamed("Player"), TypeNamed("Game")));
        dynamic game = JsonSerializer.Deserialize($$"""{"TurnEndsAt":"{{DateTimeOffset.UtcNow:o}}"}""", TypeNamed("Game"))!;

        await rooms.CreateAsync("A1", game);

        await Expect.UntilAsync(() => $"{_servers[1].Tracker.RoomStates["room:A1"].State}".Contains("\"turn\":1"), "the next turn");
    }

    [Fact]
    public async Task A_vote_is_hidden_until_all_have_voted()
    {
        var (ann, bob, received) = await StartGameAsync("Task Vote(", "Votes");

        await ann.InvokeAsync("Vote", 5);
        await UntilAsync(received, """[{"name":"Ann","hasVoted":true,"vote":null},{"name":"Bob","hasVoted":false,"vote":null}]""");
        await bob.InvokeAsync("Vote", 8);

        await UntilAsync(received, """[{"name":"Ann","hasVoted":true,"vote":5},{"name":"Bob","hasVoted":true,"vote":8}]""");
    }

    [Fact]
    public async Task The_last_50_lines_of_the_longest_kind_fit_and_reach_a_newcomer()
    {
        var (ann, bob, _) = await StartGameAsync("Task Say(", "Chat");
        await Task.WhenAll(Enumerable.Range(0, 60).Select(line => (line % 2 == 0 ? ann : bob).InvokeAsync("Say", new string('語', 175))));
        var cat = await ConnectAsync(1);
        var received = Listen(cat, "Chat");

        await cat.InvokeAsync("Join", "A1", "", "Cat");

        Assert.Equal(50, (await received.ReadAsync()).GetArrayLength());
        Assert.Equal("Send one short line.", await FailureOf(cat, "Say", new string('x', 200)));
    }

    [Fact]
    public async Task The_list_shows_the_new_host_although_the_count_stays()
    {
        var (ann, _, _) = await StartGameAsync("WatchGames", "Game");
        var watcher = await ConnectAsync(1);
        var received = Listen(watcher, "Games");
        await watcher.InvokeAsync("WatchGames", "A");
        await UntilAsync(received, """[{"name":"A1","count":2,"host":"Ann"}]""");

        await Task.WhenAll(ann.StopAsync(), (await ConnectAsync(0)).InvokeAsync("Join", "A1", "", "Cat"));

        await UntilAsync(received, """[{"name":"A1","count":2,"host":"Bob"}]""");
    }

    private static Type TypeNamed(string name) => Compiled.Value.GetTypes().Single(type => type.Name == name);

    private static async Task<string?> FailureOf(HubConnection client, string method, params object[] arguments) =>
        (await Record.ExceptionAsync(() => client.InvokeCoreAsync(method, arguments).InTime()))?.Message.Split("HubException: ")[^1];

    private static ChannelReader<JsonElement> Listen(HubConnection client, string name)
    {
        var received = Channel.CreateUnbounded<JsonElement>();
        client.On<JsonElement>(name, value => received.Writer.TryWrite(value));
        return received.Reader;
    }

    private static Task UntilAsync(ChannelReader<JsonElement> received, string json) =>
        received.ReadAllAsync().FirstAsync(value => value.GetRawText() == json).AsTask().InTime();

    /// <param name="recipe">Text that only this recipe has, or that the first example has.</param>
    private async Task StartAsync(string recipe)
    {
        var index = Recipes.Index().First(each => each.Item.Text.Contains(recipe, StringComparison.Ordinal)).Index;
        var mapHub = typeof(HubEndpointRouteBuilderExtensions).GetMethods().Single(method => method.GetParameters().Length == 2);
        while (_servers.Count < 2)
            _servers.Add(DisposeAfterTest(await HubApp.StartInMemoryAsync(first: _servers.FirstOrDefault(), add: Add, map: Map)));

        void Add(IServiceCollection services)
        {
            foreach (var piece in new[] { 0, index })
                Assert.True(
                    TypeNamed(Snippets.NameOf(piece)).GetMethod("RunAsync")!.Invoke(null, [new Builder(services)])
                        is Task { IsCompletedSuccessfully: true }
                );
        }

        void Map(WebApplication app) => mapHub.MakeGenericMethod(TypeNamed("GameHub")).Invoke(null, [app, "/game"]);
    }

    /// <returns>The two players, and the events of that name which the second one receives.</returns>
    private async Task<(HubConnection, HubConnection, ChannelReader<JsonElement>)> StartGameAsync(string recipe, string name)
    {
        await StartAsync(recipe);
        var (ann, bob) = (await ConnectAsync(0), await ConnectAsync(1));
        var received = Listen(bob, name);
        await ann.InvokeAsync("Create", "A1", "", "Ann");
        await bob.InvokeAsync("Join", "A1", "", "Bob");
        return (ann, bob, received);
    }

    private async Task<HubConnection> ConnectAsync(int server)
    {
        var client = DisposeAfterTest(InMemoryServers.ConnectionBuilder().WithUrl(new Uri(_servers[server].Url, "/game")).Build());
        await client.StartAsync().InTime();
        return client;
    }

    /// <summary>What the examples use of a <see cref="WebApplicationBuilder"/>.</summary>
    public sealed record Builder(IServiceCollection Services);
}
