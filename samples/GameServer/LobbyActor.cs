using Akka.Actor;
using PresenceTracker;

namespace GameServer;

/// <summary>Simulates incoming connections: adds one player per tick until the server is full.</summary>
internal sealed class LobbyActor : ReceiveActor, IWithTimers
{
    private const int PlayersMax = 12;
    private const int AccountCount = 30;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    public LobbyActor(Tracker tracker)
    {
        Receive<NextPlayer>(_ =>
        {
            if (Context.GetChildren().Count() < PlayersMax)
            {
                // The account may already be logged in, on this server or another.
                var account = $"player-{Random.Shared.Next(AccountCount)}";
                Context.ActorOf(Props.Create(() => new PlayerActor(tracker, account)));
            }
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    // By default Akka restarts an actor that crashes, and its presence would stay listed.
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    protected override void PreStart() => Timers.StartPeriodicTimer("next", new NextPlayer(), TimeSpan.Zero, Tick);

    private sealed record NextPlayer;
}
