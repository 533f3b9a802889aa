using PresenceTracker.Handlers;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>Updates large metas while a handler's database is down. It exits with 0 once the handler has the true list again.</summary>
internal static class HandlerOutageProgram
{
    public const string Name = "handler-outage";

    private const string Room = "room:1";
    private const int Users = 1_000;
    private const int Rounds = 150;

    public static async Task<int> RunAsync(PresenceHandlerScope scope)
    {
        var database = new Database(scope);
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddPresenceTracker(options => options.NodePort = 0);
        builder.Services.AddSingleton(database).AddPresenceHandler<Handler>();
        using var host = builder.Build();
        await host.StartAsync();
        var tracker = host.Services.GetRequiredService<Tracker>();
        await tracker.Ready;

        var text = new string('x', 3_000);
        var heapBytesMax = 0L;
        for (var round = 1; round <= Rounds; round++)
        {
            for (var user = 0; user < Users; user++)
                await tracker.TrackOrUpdateAsync(Room, $"{user}", Owner.Connection($"{user}"), new { round, text });
            if (round % 10 == 0)
                heapBytesMax = Math.Max(heapBytesMax, GC.GetTotalMemory(forceFullCollection: true));
        }

        database.IsDown = false;
        await Expect.UntilAsync(() => tracker.List(Room).All(one => database.Refs.GetValueOrDefault(one.Key) == one.Ref), "the true list");
        Console.WriteLine($"the heap held at most {heapBytesMax >> 20} MB during {Users * Rounds} updates");
        await host.StopAsync();
        return 0;
    }

    private sealed class Database(PresenceHandlerScope scope)
    {
        public PresenceHandlerScope Scope => scope;

        public bool IsDown { get; set; } = true;

        public ConcurrentDictionary<string, string> Refs { get; } = new();
    }

    private sealed class Handler(Database database) : IPresenceHandler
    {
        public PresenceHandlerScope Scope => database.Scope;

        public ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken)
        {
            if (database.IsDown)
                throw new IOException("The database is down.");

            if (change.Kind != PresenceEventKind.Left)
                database.Refs[change.Presence.Key] = change.Presence.Ref;
            return ValueTask.CompletedTask;
        }
    }
}
