using ClusterGameServer;
using PresenceTracker;

// The arguments are nodes of a running Akka.Cluster, as host:port. This program is not a member.
// One reachable node is enough, because it reports the others.
var options = new PresenceClientOptions { Lease = TimeSpan.FromSeconds(15), Hocon = "akka.loglevel = WARNING" };
foreach (var node in args.DefaultIfEmpty("127.0.0.1:4053"))
{
    options.ContactPoints.Add(node);
}

await using var presence = PresenceClient.Start(options);
var reports = Room.Names.Select(room => Room.ReportAsync(presence, room)).ToList();
var players = Enumerable.Range(0, 6).Select(_ => Player.PlayAsync(presence)).ToList();

// On Ctrl+C or SIGTERM, the client removes its presences and then fails all pending calls.
// After kill -9, the presences are removed when their lease expires.
await Task.WhenAny([.. reports, .. players]);
