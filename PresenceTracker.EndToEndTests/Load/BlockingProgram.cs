namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A node with one user, whose thread pool is blocked completely on request. It prints the changes of the room.</summary>
internal static class BlockingProgram
{
    public const string Name = "blocking";
    public const string Room = "room";
    public const string OwnSystem = "own-system";

    /// <param name="link">A Redis URL, <see cref="OwnSystem"/>, or empty.</param>
    public static async Task<int> RunAsync(string link, string hocon)
    {
        const string Remoting = """
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            akka.remote.default-remote-dispatcher.executor = fork-join-executor

            """;
        var tracker =
            link == OwnSystem
                ? PresenceTrackerExtension.For(ActorSystem.Create("presence", Remoting + hocon)).Tracker
                : PresenceNode.Start(OptionsFor(link, hocon)).Tracker;
        await tracker.Ready;
        await using var room = await tracker.SubscribeAsync(Room);
        await tracker.TrackAsync(Room, "ann", Owner.Connection("ann"));
        new Thread(BlockOnRequest).Start();
        await foreach (var diff in room.Diffs())
        {
            foreach (var change in diff.Events)
                Console.WriteLine($"{change.Kind} {change.Presence.Key}");
        }

        return 0;
    }

    public static PresenceTrackerOptions OptionsFor(string link, string hocon) =>
        link is "" or OwnSystem ? new() { NodePort = 0, Hocon = hocon } : new() { Transport = new RedisTransport(link) };

    private static void BlockOnRequest()
    {
        while (int.TryParse(Console.ReadLine(), out var seconds))
        {
            // Far more work items than the pool adds threads meanwhile.
            var unblocked = new ManualResetEvent(initialState: false);
            for (var item = 0; item < 1_000; item++)
                ThreadPool.QueueUserWorkItem(_ => unblocked.WaitOne());
            Console.WriteLine("Blocked");
            Thread.Sleep(TimeSpan.FromSeconds(seconds));
            Console.WriteLine("Unblocking");
            unblocked.Set();
        }

        Environment.Exit(0);
    }
}
