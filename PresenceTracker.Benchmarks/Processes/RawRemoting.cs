using System.Globalization;
using Akka.Actor;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Measures plain Akka.Remote messages between two processes, as the baseline for replication latency.</summary>
internal static class RawRemoting
{
    // About the wire size of a presence.
    private const int Length = 100;
    private const string Receiver = "receiver";

    // Logging is off, because the child process's standard output carries its responses.
    private const string Config = """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.actor.provider = remote
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        """;

    public static async Task SendAsync(string path, int count, TimeSpan pause)
    {
        using var system = ActorSystem.Create("sender", Config);
        var receiver = await system.ActorSelection(path).ResolveOne(TimeSpan.FromSeconds(10));
        for (var i = 0; i < count; i++)
        {
            receiver.Tell(Stopwatch.GetTimestamp().ToString(CultureInfo.InvariantCulture).PadLeft(Length));
            await Task.Delay(pause);
        }
    }

    /// <param name="send">Starts the sender, given the receiver's actor path.</param>
    /// <returns>The latencies, excluding the warm-up messages.</returns>
    public static async Task<Times> ReceiveAsync(int warmUp, int count, Func<string, Task> send)
    {
        using var system = ActorSystem.Create("receiver", Config);
        var all = new TaskCompletionSource<Times>(TaskCreationOptions.RunContinuationsAsynchronously);
        var actor = system.ActorOf(Props.Create(() => new ReceiverActor(warmUp, count, all)), Receiver);
        var address = ((ExtendedActorSystem)system).Provider.DefaultAddress;
        await send(actor.Path.ToStringWithAddress(address));
        return await all.Task;
    }

    private sealed class ReceiverActor : ReceiveActor
    {
        private readonly List<double> _times = [];

        public ReceiverActor(int warmUp, int count, TaskCompletionSource<Times> all) =>
            Receive<string>(sentAt =>
            {
                _times.Add(TimestampedPresences.Milliseconds(sentAt.Trim(), Stopwatch.GetTimestamp()));
                if (_times.Count == warmUp + count)
                {
                    all.SetResult(new Times(_times.Skip(warmUp)));
                }
            });
    }
}
