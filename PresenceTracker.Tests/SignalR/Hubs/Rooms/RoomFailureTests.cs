using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Rooms on three servers that stop, are killed, pause and lose contact, with default settings on virtual time.</summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RoomFailureTests : VirtualNodesTest
{
    private static readonly string[] Rooms = ["a", "b", "c"];

    private readonly List<HubApp> _servers = [];
    private readonly ConcurrentQueue<GuestClient> _clients = [];
    private bool _isPerConnection;

    public static TheoryData<int> Seeds => [.. ReplaySeed.Or(Enumerable.Range(1, LongTests.AreOn ? 20 : 2))];

    [Theory]
    [InlineData("reload", 0)]
    [InlineData("reload", 2)]
    [InlineData("stop", 2)]
    [InlineData("kill", 2)]
    public async Task A_user_who_comes_back_within_the_leave_grace_causes_no_call_and_keeps_her_place(string cause, int server)
    {
        await StartServersAsync();
        var (before, after) = (_servers[0], _servers[server]);
        var ann = await ResultAsync(EnterAsync(before, "ann", "a", "Ann"));
        await Time.AdvanceAsync(Seconds(2));
        var bob = await ResultAsync(EnterAsync(_servers[1], "bob", "a", "Bob"));
        await bob.ReceivesAsync("a first = Ann,Bob");

        var stopping = cause == "stop" ? before.StopAsync() : Task.CompletedTask;
        if (cause == "kill")
            await InMemoryTransport.Of(before.Tracker).Shutdown();
        await Time.RunAsync(ann.DisposeAsync().AsTask());
        await Time.AdvanceAsync(Seconds(2));
        ann = await ResultAsync(EnterAsync(after, "ann", "a", "Ann"));
        await Time.AdvanceAsync(Seconds(60));

        await ann.ReceivesAsync("a first = Ann,Bob");
        Assert.Equal((0, 0), (ann.Unread, bob.Unread));
        await Time.RunAsync(ann.DisposeAsync().AsTask());
        Assert.InRange(await Time.UntilAsync(() => bob.Unread > 0), Seconds(2.9), Seconds(3.2));
        await bob.ReceivesAsync("a -Ann = Bob");
        await Time.RunAsync(stopping);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task The_lists_of_30_clients_stay_right_through_a_pause_a_kill_a_rolling_restart_and_a_partition(int seed)
    {
        var (random, replay) = (new Random(seed), ReplaySeed.Command(seed, nameof(RoomFailureTests)));
        _isPerConnection = seed % 2 == 0;
        await StartServersAsync();
        var people = Enumerable.Range(0, 30).Select(number => new Person(number % 5 == 0 ? null : $"user{number}", $"{number}")).ToList();
        await ActAsync(seconds: 3);

        // The frames of a partitioned link are held, so a short partition of one server is a pause to the others.
        await IsolateAsync(seconds: 2);
        await AssertListsAsync("the pause");

        var killed = TakeServer(random.Next(_servers.Count));
        await InMemoryTransport.Of(killed.Tracker).Shutdown();
        people.FindAll(person => person.Server == killed).ForEach(person => person.Server = null);
        await ActAsync(seconds: 5);
        await ActWhileAsync(AddServerAsync());
        await AssertListsAsync("the kill");

        for (var restarted = 0; restarted < 3; restarted++)
        {
            await ActWhileAsync(TakeServer(0).StopAsync());
            await ActWhileAsync(AddServerAsync());
        }

        await AssertListsAsync("the rolling restart");
        await IsolateAsync(seconds: 25);
        await AssertListsAsync("the partition");

        async Task IsolateAsync(int seconds)
        {
            var links = _servers.ConvertAll(server => InMemoryTransport.Of(server.Tracker));
            links[1..].ForEach(links[0].Partition);
            await ActAsync(seconds);
            links[1..].ForEach(links[0].Heal);
            await ActAsync(seconds: 3);
        }

        async Task ActWhileAsync(Task change)
        {
            for (var since = Stopwatch.StartNew(); !change.IsCompleted && since.Elapsed < Expect.WaitTimeout; )
                await ActAsync(seconds: 1);
            await change.InTime();
        }

        async Task ActAsync(int seconds)
        {
            for (var step = 0; step < 5 * seconds; step++)
            {
                people.ForEach(person => Act(person, random.Next(60)));
                await Time.AdvanceAsync(Seconds(0.2));
            }
        }

        void Act(Person person, int choice)
        {
            var (server, room) = (_servers[random.Next(_servers.Count)], Rooms[random.Next(Rooms.Length)]);
            if (!person.Call.IsCompleted)
                return;

            person.Call = choice switch
            {
                _ when choice == 0 || !person.IsConnected => ReloadAsync(person, server),
                1 => SwitchAsync(person, room),
                2 or 3 => person.Client!.CallAsync(
                    "Rename",
                    person.Room,
                    person.Name = $"{person.Name.Split('.')[0]}.{random.Next(1_000)}"
                ),
                _ => person.Call,
            };
        }

        async Task AssertListsAsync(string after)
        {
            for (var second = 0; second < 90; second++)
            {
                people.ForEach(person => Act(person, choice: -1));
                await Time.AdvanceAsync(Seconds(1));
                if (!Differences().Any())
                    break;
            }

            string[] errors = [.. Differences(), .. _clients.SelectMany(client => client.Errors)];
            Assert.True(errors.Length == 0, $"{replay}\nAfter {after}:\n{string.Join('\n', errors.Distinct().Take(5))}");
        }

        IEnumerable<string> Differences() =>
            from person in people
            from server in _servers
            let listed = server.Services.GetRequiredService<HubRooms<Guest>>().List(person.Room)
            let shown = person.IsConnected ? person.Client!.Rooms.GetValueOrDefault(person.Room)?.Members ?? [] : []
            let expected = people.Where(other => other.Room == person.Room).Select(other => other.Name).Order()
            where !shown.SequenceEqual(listed) || !expected.SequenceEqual(listed.Select(member => member.Meta.Name).Order())
            select $"{person.Name} shows {RoomReport.NamesOf(shown)}, a server lists {RoomReport.NamesOf(listed)}, "
                + $"and the room has {string.Join(',', expected)}";
    }

    private static async Task SwitchAsync(Person person, string room)
    {
        await person.Client!.CallAsync("Leave", person.Room);
        await person.Client.CallAsync("Enter", person.Room = room, person.Name);
    }

    private async Task ReloadAsync(Person person, HubApp server)
    {
        person.Server = server;
        await (person.Client?.DisposeAsync() ?? default);
        person.Client = await EnterAsync(server, person.User, person.Room, person.Name);
    }

    private async Task<GuestClient> EnterAsync(HubApp server, string? user, string room, string name)
    {
        var client = DisposeAfterTest(new GuestClient(server.Url, user));
        _clients.Enqueue(client);
        await client.Connection.StartAsync();
        await client.CallAsync("Enter", room, name);
        return client;
    }

    private HubApp TakeServer(int index)
    {
        var server = _servers[index];
        _servers.RemoveAt(index);
        return server;
    }

    private async Task StartServersAsync()
    {
        while (_servers.Count < 3)
            await Time.RunAsync(AddServerAsync());
        await Time.AdvanceAsync(Seconds(3));
    }

    private async Task AddServerAsync()
    {
        var seeds = _servers.ConvertAll(server => server.Tracker.Self.Address);
        var server = await HubApp.StartInMemoryAsync(VirtualAkka.Hocon, add: Add, map: GuestsHub.Map, configure: Drain);
        _servers.Add(DisposeAfterTest(server));

        void Drain(PresenceHubOptions options) => (options.DrainClock, options.DrainTimeout) = (Time, Seconds(5));

        void Add(IServiceCollection services)
        {
            GuestsHub.AddTo(services, rooms => rooms.MemberPerConnection = _isPerConnection).AddPresenceBackplane();
            services.AddSingleton<TimeProvider>(Time).Configure<PresenceTrackerOptions>(options => options.SystemClock = Time);
            services.Configure<PresenceTrackerOptions>(options => seeds.ForEach(options.Seeds.Add));
        }
    }

    /// <param name="user">Null for an anonymous person.</param>
    private sealed class Person(string? user, string name)
    {
        public string? User => user;

        public string Name { get; set; } = name;

        public string Room { get; set; } = Rooms[0];

        /// <summary>Null if it was killed.</summary>
        public HubApp? Server { get; set; }

        public GuestClient? Client { get; set; }

        /// <summary>The last action. If it failed, the person reloads the page.</summary>
        public Task Call { get; set; } = Task.CompletedTask;

        public bool IsConnected =>
            Server is not null && Call.IsCompletedSuccessfully && Client?.Connection.State == HubConnectionState.Connected;
    }
}
