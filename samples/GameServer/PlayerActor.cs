using Akka.Actor;
using PresenceTracker;
using PresenceTracker.Owners;

namespace GameServer;

/// <summary>
/// A player's session. The actor owns its presences, so the player leaves the room automatically when the actor stops. This includes a
/// crash, because the lobby does not restart it.
/// </summary>
internal sealed class PlayerActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    private readonly Tracker _tracker;
    private readonly Owner _owner;
    private readonly string _account;
    private string _room = Room.Any();
    private PlayerMeta _meta = new(Level: 1, Activity.Exploring);
    private bool _appearsOffline;

    public PlayerActor(Tracker tracker, string account)
    {
        _tracker = tracker;
        _account = account;
        _owner = Owner.Actor(Self);

        // Replaces the account's older session, on any server. The login ends when this actor stops.
        tracker.LogIn(account, _owner);
        Receive<LoginReplaced>(_ =>
        {
            Console.WriteLine($"{account} logged in elsewhere");
            Context.Stop(Self);
        });
        ReceiveAsync<Turn>(async _ =>
        {
            try
            {
                await PlayAsync();
            }
            catch (LoginReplacedException)
            {
                // The session was replaced during this turn. The LoginReplaced message follows.
            }
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("turn", new Turn(), TimeSpan.Zero, Tick);

    private async Task PlayAsync()
    {
        // Tracks the player or updates the meta. An unchanged meta has no effect, and an invisible presence stays invisible.
        await _tracker.TrackOrUpdateAsync(Friends.OnlineTopic, _account, _owner, _meta);
        await _tracker.TrackOrUpdateAsync(_room, _account, _owner, _meta);

        switch (Random.Shared.Next(10))
        {
            case 0:
                Context.Stop(Self);
                break;
            case 1 or 2:
                await _tracker.UntrackAsync(_room, _account, _owner);
                _room = Room.Any();
                _meta = _meta with { Activity = Activity.Exploring };
                await _tracker.TrackAsync(_room, _account, _owner, _meta);
                break;
            case 3 or 4:
                _meta = new PlayerMeta(_meta.Level + 1, Activity.Fighting);
                break;
            case 5:
                // Only for friends lists. The other players in the room still see this player.
                _appearsOffline = !_appearsOffline;
                await _tracker.SetInvisibleAsync(Friends.OnlineTopic, _account, _owner, _appearsOffline);
                break;
        }
    }

    private sealed record Turn;
}
