using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Errors;

namespace PresenceTracker.Tests.Timeouts;

/// <summary>"Lost clients" in docs/reference/timeouts.md, while new connections wait for admission.</summary>
public sealed class ReconnectStormTimeTests : VirtualNodesTest
{
    [Fact]
    public async Task A_user_who_waits_for_admission_for_longer_than_the_leave_grace_never_leaves()
    {
        var app = await StartWithLostConnectionsAsync("ann", "absent");
        await using var room = await app.Tracker.SubscribeAsync(Room);

        await FloodUntilAsync(app, elapsed => elapsed >= Seconds(9));
        await app.Tracker.TrackAsync(Room, "ann", Owner.Connection("second")).InTime();

        Assert.InRange(await Time.UntilAsync(() => !app.Tracker.IsOnline("absent")), Seconds(2.9), Seconds(3.2));
        Assert.Equal("absent", await room.Diffs().SelectMany(diff => diff.KeysLeft).FirstAsync().AsTask().InTime());
    }

    [Fact]
    public async Task An_endless_flood_of_connections_delays_a_leave_for_60_s()
    {
        var app = await StartWithLostConnectionsAsync("absent");

        var lasted = await FloodUntilAsync(app, elapsed => !app.Tracker.IsOnline("absent") || elapsed > Seconds(65));

        Assert.InRange(lasted, Seconds(60), Seconds(61));
    }

    private async Task<HubApp> StartWithLostConnectionsAsync(params string[] users)
    {
        var app = await StartAppAsync();
        foreach (var user in users)
        {
            await app.Tracker.TrackAsync(Room, user, Owner.Connection(user)).InTime();
            await app.Tracker.ConnectionLostAsync(user).InTime();
        }

        return app;
    }

    /// <summary>Twice a second, lets clients connect until one has to wait.</summary>
    private async Task<TimeSpan> FloodUntilAsync(HubApp app, Func<TimeSpan, bool> isOver)
    {
        var (gate, began) = (app.Services.GetRequiredService<ConnectionGate>(), Time.GetTimestamp());
        while (true)
        {
            Task<Refusal?> admitted;
            do admitted = gate.AdmitAsync(CancellationToken.None, needsBans: false).AsTask();
            while (admitted.IsCompleted);
            if (isOver(Time.GetElapsedTime(began)))
                return Time.GetElapsedTime(began);

            await Time.AdvanceAsync(Seconds(0.5));
            Assert.Null(await admitted.InTime());
        }
    }
}
