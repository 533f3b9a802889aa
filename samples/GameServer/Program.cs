using Akka.Actor;
using Akka.Configuration;
using GameServer;
using PresenceTracker;
using PresenceTracker.Configuration;

// The arguments are nodes of a running cluster to join, as host:port; without arguments, this node starts a new cluster.
var seeds = string.Join(", ", args.Select(seed => $"\"{seed}\""));
var config = ConfigurationFactory.ParseString($"presence.seeds = [{seeds}], akka.loglevel = WARNING, akka.stdout-loglevel = WARNING");

// To let other machines connect, set NODE_HOST to this machine's address, and Presence__Token to a secret that all servers share.
if (Environment.GetEnvironmentVariable("Presence__Token") is { } token)
    config = config.WithFallback(ConfigurationFactory.ParseString($"presence.token = \"{token}\""));

// The first server has a fixed port, so that the others find it again after a restart. They take any free port.
var host = Environment.GetEnvironmentVariable("NODE_HOST") ?? "127.0.0.1";
var setup = BootstrapSetup
    .Create()
    .WithConfig(PresenceConfig.ForNewSystem(new RemotingAddress(host, args is [] ? 5853 : 0), config))
    .And(new PresenceJsonSetup(GameJson.Default.Options));
using var system = ActorSystem.Create("presence", setup);
var tracker = PresenceTrackerExtension.For(system).Tracker;
await tracker.Ready;
Console.WriteLine(
    $"Game server {tracker.Self.Address}. To add another, run: dotnet run --project samples/GameServer -- {tracker.Self.Address}"
);

var reports = Room.Names.Select(room => Room.ReportAsync(tracker, room)).ToList();
reports.Add(Room.ReportSizesAsync(tracker));
reports.Add(Friends.ReportAsync(tracker, ["player-1", "player-2", "player-3"]));
system.ActorOf(Props.Create(() => new LobbyActor(tracker)), "lobby");

// On Ctrl+C or SIGTERM, Akka.NET leaves the cluster before the process exits, so all servers remove these players immediately.
await Task.WhenAny(reports.Append(tracker.Stopped));
