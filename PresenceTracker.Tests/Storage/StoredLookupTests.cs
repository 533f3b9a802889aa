using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.Storage;

/// <summary>Lookups of last-seen times in a store that is busy or slow.</summary>
public sealed class StoredLookupTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly string[] Users = [.. Enumerable.Range(0, 1_000).Select(user => $"user{user}")];

    private readonly TestFolder _folder = new();
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly SemaphoreSlim _entered = new(0);
    private readonly SemaphoreSlim _answers = new(0);
    private FaultyStore _store = null!;

    [Fact]
    public async Task Lookups_that_wait_for_a_working_store_get_a_late_answer()
    {
        await using var app = await StartAsync(_clock);
        await using var client = await SignalRClient.ConnectAsync(app);
        _store.BeforeLookup = () => Task.Delay(100);

        var ofServer = Task.WhenAll(Users[..100].Select(user => app.Tracker.LastSeenAsync(user)));
        var ofClient = await client.CallAsync("SecondsSinceSeen", Users as object);

        Assert.All(await ofServer.InTime(), seen => Assert.NotNull(seen));
        Assert.All(Users, user => Assert.Equal(3600, ofClient.GetProperty(user).GetInt64()));
    }

    [Fact]
    public async Task When_the_store_hangs_clients_get_an_error_to_retry_and_the_same_for_hidden_users()
    {
        await using var app = await StartAsync(_clock);
        await using SignalRClient first = await SignalRClient.ConnectAsync(app),
            second = await SignalRClient.ConnectAsync(app);
        await app.Tracker.TrackAsync("room:1", "hidden", Owner.Connection("tab"));
        HoldLookups();
        Task<string>[] ofHub =
        [
            first.GetRejectionAsync("SecondsSinceSeen", new[] { "stranger" } as object),
            second.GetRejectionAsync("SecondsSinceSeen", new[] { "hidden" } as object),
        ];
        Task<HttpResponseMessage>[] ofHttp = [app.Http.GetAsync("api/keys/stranger"), app.Http.GetAsync("api/keys/hidden")];
        await EnteredAsync(4);
        var ofServer = Task.WhenAll(Users.Select(user => app.Tracker.LastSeenAsync(user)));

        _clock.Advance(TimeSpan.FromSeconds(5));

        Assert.Contains("Overloaded", Assert.Single((await Task.WhenAll(ofHub)).Distinct()), StringComparison.Ordinal);
        Assert.All(await Task.WhenAll(ofHttp).InTime(), response => Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode));
        Assert.All(await ofServer.InTime(), seen => Assert.Null(seen));

        _store.BeforeLookup = () => Task.CompletedTask;
        var retried = await first.CallAsync("SecondsSinceSeen", new[] { "user1", "hidden" } as object);
        Assert.Equal("""{"user1":3605,"hidden":null}""", retried.GetRawText());
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task Many_clients_that_look_up_many_times_at_once_get_no_unknown_time()
    {
        await using var app = await StartAsync(TimeProvider.System);
        List<SignalRClient> clients = [];
        while (clients.Count < 500)
            clients.Add(await SignalRClient.ConnectAsync(app));

        var watch = Stopwatch.StartNew();
        var unknown = await Task.WhenAll(clients.Select(CountUnknownAsync));

        Figures.Print(output, $"{clients.Count} lookups of {Users.Length} stored times took {watch.Elapsed.TotalSeconds:F1} s");
        await Task.WhenAll(clients.Select(async client => await client.DisposeAsync()));
        Assert.Equal(0, unknown.Sum());
    }

    public async Task InitializeAsync()
    {
        var seen = _clock.GetUtcNow().AddHours(-1).UtcTicks;
        _store = new FaultyStore(Path.Combine(_folder.FullName, "presence.db")) { HasRecentRows = false };
        await _store.OpenAsync("presence", default);
        await _store.MergeLastSeenAsync(1, seen, [.. Users.Select(user => new StoredLastSeen(user, seen, seen, false))], default);
    }

    public async Task DisposeAsync()
    {
        await _store.CloseAsync();
        _folder.Dispose();
    }

    private static async Task<int> CountUnknownAsync(SignalRClient client)
    {
        while (true)
        {
            try
            {
                var seconds = await client.CallAsync("SecondsSinceSeen", Users as object);
                return Users.Length - seconds.EnumerateObject().Count(time => time.Value.ValueKind == JsonValueKind.Number);
            }
            catch (HubException error) when (error.Message.Contains("Overloaded", StringComparison.Ordinal))
            {
                // Clients retry this error.
            }
        }
    }

    private void HoldLookups() =>
        _store.BeforeLookup = () =>
        {
            _entered.Release();
            return _answers.WaitAsync();
        };

    private async Task EnteredAsync(int count)
    {
        for (var i = 0; i < count; i++)
            await _entered.WaitAsync().InTime();
    }

    private Task<HubApp> StartAsync(TimeProvider clock) =>
        HubApp.StartInMemoryAsync(
            add: services => services.AddPresenceTracker(options => (options.Store, options.TimeProvider) = (_store, clock)),
            authorizer: new HidingAuthorizer()
        );

    private sealed class HidingAuthorizer : OpenAuthorizer, IPresenceAuthorizer
    {
        ValueTask<IReadOnlyCollection<string>> IPresenceAuthorizer.GetHiddenKeysAsync(
            PresenceCaller caller,
            CancellationToken cancellationToken
        ) => new(["hidden"]);
    }
}
