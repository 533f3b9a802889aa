using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Handlers;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.Library.Handlers;

/// <summary>The service lifetimes of authorizers, enrichers and handlers.</summary>
public sealed class CallbackLifetimeTests : WebServerTest
{
    private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();
    private readonly RecordingLoggerProvider _log = new("PresenceTracker");
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_scope_of_an_authorizer_outlives_its_timeout_and_ends_with_the_call(bool isTransient)
    {
        Action<IServiceCollection> add = isTransient
            ? services => services.AddTransient<IPresenceAuthorizer, Callback>()
            : services => services.AddPresenceAuthorizer<Callback>();
        var app = await StartAsync(HubApp.BatchingClock(_time) + add);
        await using var ann = await SignalRClient.ConnectAsync(app);
        await ann.JoinAsync(Room, "ann");
        var sending = ann.CallAsync("SendToTopic", Room, "new_msg", "hello");
        var call = await NextCallAsync();

        _time.Advance(TimeSpan.FromSeconds(30));
        await Assert.ThrowsAsync<HubException>(() => sending);

        await call.EndAndAssertDisposalAsync();
    }

    [Theory]
    [InlineData(ServiceLifetime.Scoped)]
    [InlineData(ServiceLifetime.Transient)]
    public async Task An_enricher_gets_a_scope_for_each_call_which_outlives_its_timeout(ServiceLifetime lifetime)
    {
        var enricher = ServiceDescriptor.Describe(typeof(IPresenceEnricher), typeof(Callback), lifetime);
        var app = await StartAsync(services => services.AddSingleton<TimeProvider>(_time).Add(enricher));
        var (late, slowCall) = await ListAsync("slow");
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null((await late)["ann"]!["name"]);
        await slowCall.EndAndAssertDisposalAsync();

        var (list, call) = await ListAsync("quick");
        await call.EndAndAssertDisposalAsync();
        Assert.Equal("Ann", $"{(await list)["ann"]!["name"]}");

        async Task<(Task<JsonObject>, Call)> ListAsync(string topic)
        {
            await app.Tracker.TrackAsync(topic, "ann", Owner.Connection("ann"));
            return (app.GetAsync(WebServer.PathOf(topic, "presences")), await NextCallAsync());
        }
    }

    [Fact]
    public async Task A_scoped_handler_gets_a_scope_for_each_call_and_is_logged_by_its_own_name()
    {
        var app = await StartAsync(services => services.AddScopedPresenceHandler<Callback>());
        await app.Tracker.TrackAsync(Room, "ann", Owner.Connection("ann"));
        await app.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"));

        var failing = await NextCallAsync();
        failing.End.SetException(new IOException("The database is unreachable."));
        await (await NextCallAsync()).EndAndAssertDisposalAsync();

        Assert.True(failing.Service.Disposed.Task.IsCompleted);
        AssertLogged("Handler Callback failed");
    }

    [Fact]
    public async Task A_scoped_handler_for_one_node_is_reset_in_a_scope()
    {
        await StartAsync(services => services.AddScopedPresenceHandler<OneNodeHandler>());

        await (await NextCallAsync()).EndAndAssertDisposalAsync();
    }

    [Fact]
    public async Task Handlers_of_every_lifetime_run_side_by_side()
    {
        ConcurrentQueue<Counter> created = [];
        var app = await StartAsync(services =>
            services
                .AddSingleton(created)
                .AddTransient<IPresenceHandler>(_ => new Counter(created, "transient"))
                .AddScoped<IPresenceHandler>(_ => new Counter(created, "scoped"))
                .AddPresenceHandler<Counter>()
        );

        await app.Tracker.TrackAsync(Room, "ann", Owner.Connection("ann"));
        await app.Tracker.TrackAsync(Room, "bob", Owner.Connection("bob"));

        // The instances without an event were created at startup, to read their Scope.
        const string expected =
            "scoped 0 disposed, scoped 1 disposed, scoped 1 disposed, singleton 2, "
            + "transient 0 disposed, transient 1 disposed, transient 1 disposed";
        await Expect.UntilAsync(() => Describe() == expected, expected, Describe);
        Assert.DoesNotContain(_log.Entries, entry => entry.Text.Contains("transient", StringComparison.Ordinal));

        string Describe() => string.Join(", ", created.Select(handler => $"{handler}").Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("second authorizer", "Put all rules into one class")]
    [InlineData("second authorizer from a factory", "Put all rules into one class")]
    [InlineData("authorizer as its own type", "AddPresenceAuthorizer<ClaimsPresenceAuthorizer>()")]
    [InlineData("handler as its interface", "AddPresenceHandler<Callback>()")]
    [InlineData("handler as its own type", "AddPresenceHandler<Callback>()")]
    public async Task A_registration_that_would_drop_rules_or_events_fails_the_start(string mistake, string remedy)
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => DefaultsApp.StartAsync(Add, app => app.MapPresenceHub()));

        Assert.Contains(remedy, error.Message, StringComparison.Ordinal);

        void Add(WebApplicationBuilder builder)
        {
            var services = builder.Services.AddSignalR().AddPresence().Services.AddSingleton(_calls).AddScoped<ScopedService>();
            _ = mistake switch
            {
                "second authorizer" => services.AddPresenceAuthorizer<Callback>().AddSingleton<IPresenceAuthorizer, OpenAuthorizer>(),
                "second authorizer from a factory" => services
                    .AddScoped<IPresenceAuthorizer>(_ => new OpenAuthorizer())
                    .AddPresenceAuthorizer<Callback>(),
                "authorizer as its own type" => services.AddSingleton<ClaimsPresenceAuthorizer>(),
                "handler as its interface" => services.AddScoped<IPresenceHandler, Callback>(),
                _ => services.AddScoped<Callback>().AddPresenceAuthorizer<OpenAuthorizer>(),
            };
        }
    }

    private void AssertLogged(string text) => Assert.Single(_log.Entries, entry => entry.Text.Contains(text, StringComparison.Ordinal));

    private Task<Call> NextCallAsync() => _calls.Reader.ReadAsync().AsTask().InTime();

    private async Task<HubApp> StartAsync(Action<IServiceCollection> add)
    {
        add += services => services.AddSingleton<ILoggerProvider>(_log).AddSingleton(_calls).AddScoped<ScopedService>();
        return DisposeAfterTest(await HubApp.StartAsync(url: null, add: add, validatesServices: true));
    }

    private sealed record Call(ScopedService Service, TaskCompletionSource End)
    {
        public Task EndAndAssertDisposalAsync()
        {
            Assert.False(Service.Disposed.Task.IsCompleted);
            End.SetResult();
            return Service.Disposed.Task.InTime();
        }
    }

    /// <summary>Its calls ignore cancellation, and last until the test ends them.</summary>
    private sealed class ScopedService(Channel<Call> calls) : IAsyncDisposable
    {
        public TaskCompletionSource Disposed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async ValueTask<T> CallAsync<T>(T result)
        {
            var call = new Call(this, new(TaskCreationOptions.RunContinuationsAsynchronously));
            await calls.Writer.WriteAsync(call);
            await call.End.Task;
            return result;
        }

        public ValueTask DisposeAsync()
        {
            Disposed.SetResult();
            return default;
        }
    }

    private sealed class Callback(ScopedService service) : StandardPresenceAuthorizer, IPresenceEnricher, IPresenceHandler
    {
        public override ValueTask<TopicMessage> StampMessageAsync(PresenceCaller caller, TopicMessage message, CancellationToken token) =>
            service.CallAsync(message);

        public async ValueTask<IReadOnlyDictionary<string, Meta>> FetchAsync(
            string topic,
            IReadOnlyCollection<string> keys,
            CancellationToken token
        ) => await service.CallAsync(keys.ToDictionary(key => key, _ => Metas.From(new { name = "Ann" })));

        public async ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken token) => await service.CallAsync(change);
    }

    private sealed class OneNodeHandler(ScopedService service) : IPresenceHandler
    {
        public PresenceHandlerScope Scope => PresenceHandlerScope.OneNode;

        public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken token) => default;

        public async ValueTask ResetAsync(DateTimeOffset before, CancellationToken token) => await service.CallAsync(before);
    }

    private sealed class Counter : IPresenceHandler, IDisposable
    {
        private readonly string _name;
        private int _events;
        private bool _isDisposed;

        public Counter(ConcurrentQueue<Counter> created, string name = "singleton")
        {
            _name = name;
            created.Enqueue(this);
        }

        public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken token)
        {
            Interlocked.Increment(ref _events);
            return default;
        }

        public void Dispose() => _isDisposed = true;

        public override string ToString() => $"{_name} {_events}{(_isDisposed ? " disposed" : "")}";
    }
}
