using Akka.Actor.Dsl;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote;
using Akka.Remote.Hosting;

namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>
/// A typical Akka.NET application, with or without a tracker, whose workers are watched from other nodes. It responds to each line of its
/// standard input with one line, and exits when the input ends.
/// </summary>
internal sealed class AkkaProgram(ActorSystem system, Tracker? tracker)
{
    public const string Name = "akka";
    public const string Room = "room:1";
    public const int Workers = 6;

    private const string SystemName = "shop";
    private const string Host = "127.0.0.1";

    private readonly ConcurrentQueue<string> _terminated = new();
    private readonly ConcurrentQueue<string> _quarantined = new();
    private readonly TaskCompletionSource<Akka.Done> _allTerminated = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static async Task<int> RunAsync(AkkaProgramOptions options)
    {
        var output = Console.Out;

        // Standard output carries the responses, so redirect the log to standard error.
        Console.SetOut(Console.Error);
        var (system, stop) = await StartAsync(options);
        await using (stop)
        {
            await new AkkaProgram(system, options.HasTracker ? PresenceTrackerExtension.For(system).Tracker : null).ServeAsync(
                options,
                output
            );
        }

        return 0;
    }

    private static async Task<(ActorSystem System, IAsyncDisposable Stop)> StartAsync(AkkaProgramOptions options)
    {
        var (hocon, seed) = (ConfigurationFactory.ParseString(options.Hocon), $"akka.tcp://{SystemName}@{Host}:{options.SeedPort}");
        if (options.Kind == AkkaProgramKind.Hocon)
        {
            var system = ActorSystem.Create(
                SystemName,
                hocon.WithFallback(
                    $$"""
                    akka {
                      actor.provider = cluster
                      remote.dot-netty.tcp { hostname = "{{Host}}", port = {{options.Port}} }
                      cluster.seed-nodes = ["{{seed}}"]
                    }
                    """
                )
            );
            return (system, new Stopping(() => system.Terminate()));
        }

        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder();
        builder.Services.AddAkka(SystemName, akka =>
        {
            akka.AddHocon(hocon, HoconAddMode.Prepend).WithRemoting(Host, options.Port);
            if (options.Kind == AkkaProgramKind.Clustering)
                akka.WithClustering(new ClusterOptions { SeedNodes = [seed] });
        });
        var host = builder.Build();
        await host.StartAsync();
        return (host.Services.GetRequiredService<ActorSystem>(), new Stopping(() => host.StopAsync()));
    }

    private async Task ServeAsync(AkkaProgramOptions options, TextWriter output)
    {
        // The tracker must not occupy the actor name /user/presence.
        var workers = system.ActorOf(Props.Create(() => new Parent()), "presence");
        var watcher = system.ActorOf(dsl =>
        {
            dsl.Receive<IActorRef>((worker, context) => context.Watch(worker));
            dsl.Receive<Terminated>(
                (gone, _) =>
                {
                    _terminated.Enqueue(gone.ActorRef.Path.Name);
                    if (_terminated.Count == Workers)
                        _allTerminated.SetResult(Akka.Done.Instance);
                }
            );
            dsl.Receive<QuarantinedEvent>((quarantine, _) => _quarantined.Enqueue($"{quarantine.Address} by this node"));
            dsl.Receive<ThisActorSystemQuarantinedEvent>(
                (quarantine, _) => _quarantined.Enqueue($"this node by {quarantine.RemoteAddress}")
            );
        });
        system.EventStream.Subscribe(watcher, typeof(QuarantinedEvent));
        system.EventStream.Subscribe(watcher, typeof(ThisActorSystemQuarantinedEvent));

        // A downed node notifies its watchers and terminates its actor system at the same time. Without this task, either can win.
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "await-death-watch", () =>
            shutdown.ShutdownReason is CoordinatedShutdown.ClusterDowningReason ? _allTerminated.Task : Task.FromResult(Akka.Done.Instance)
        );
        if (tracker is not null)
        {
            await tracker.Ready;
            await tracker.TrackAsync(Room, $"{options.Port}", Owner.Connection("c"));
        }

        await output.WriteLineAsync("started");
        while (await Console.In.ReadLineAsync() is { } line)
        {
            switch (line.Split(' '))
            {
                case ["watch", var port]:
                    for (var worker = 0; worker < Workers; worker++)
                    {
                        var path = $"akka.tcp://{SystemName}@{Host}:{port}/user/presence/{port}-{worker}";
                        watcher.Tell(await system.ActorSelection(path).ResolveOne(TimeSpan.FromSeconds(20)));
                    }

                    break;
                case ["work"]:
                    for (var worker = 0; worker < Workers; worker++)
                    {
                        await workers.Ask<IActorRef>($"{options.Port}-{worker}");
                    }

                    break;
                case ["stop", var worker]:
                    system.ActorSelection($"/user/presence/{options.Port}-{worker}").Tell(PoisonPill.Instance);
                    break;
            }

            await output.WriteLineAsync(JsonSerializer.Serialize(Snapshot()));
        }
    }

    private AkkaProgramView Snapshot()
    {
        var members = system.Settings.HasCluster
            ? Akka.Cluster.Cluster.Get(system).State.Members.Select(member => $"{member.Address.Port} {member.Status}")
            : [];
        return new AkkaProgramView(
            [.. members.Order()],
            [.. _terminated.Order()],
            [.. _quarantined.Order()],
            tracker is null ? [] : [.. tracker.List(Room).Select(presence => presence.Key).Order()]
        );
    }

    private sealed class Parent : ReceiveActor
    {
        public Parent() => Receive<string>(name => Sender.Tell(Context.ActorOf(Props.Create(() => new Parent()), name)));
    }

    private sealed class Stopping(Func<Task> stop) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync() => await stop();
    }
}
