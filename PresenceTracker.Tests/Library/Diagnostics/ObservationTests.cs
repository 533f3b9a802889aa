using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace PresenceTracker.Tests.Library.Diagnostics;

/// <summary>The health check and the traces of an application that embeds the tracker.</summary>
public sealed class ObservationTests
{
    [Fact]
    public async Task The_health_check_reports_why_the_node_is_not_ready()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.AddLogging().AddHealthChecks().AddPresenceTracker()
        );
        var health = app.Services.GetRequiredService<HealthCheckService>();
        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync()).Status);

        await app.Tracker.LeaveAsync().InTime();

        var (name, entry) = Assert.Single((await health.CheckHealthAsync()).Entries);
        Assert.Equal(
            ("presence", HealthStatus.Unhealthy, "The node has stopped: it was asked to."),
            (name, entry.Status, entry.Description)
        );
    }

    [Fact]
    public async Task Traces_show_catch_up_joins_tracks_and_untracks()
    {
        const string Room = "room:traced";
        var seen = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "PresenceTracker",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = seen.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using var app = await HubApp.StartInMemoryAsync();
        await using var client = await SignalRClient.ConnectAsync(app);

        await client.JoinAsync(Room, "ann");
        await app.Tracker.TrackAsync(Room, "ben", Owner.Connection("c1"));
        Assert.Null(Activity.Current);
        await app.Tracker.UntrackAsync(Room, "ben", Owner.Connection("c1"));

        await Expect.UntilAsync(() => Names().Count() == 4, "all activities to end", () => string.Join(", ", Names()));
        Assert.Equal(["presence.track", "presence.join", "presence.track", "presence.untrack"], Names());
        Assert.Contains(seen, activity =>
            activity.OperationName == "presence.catch_up" && (string?)activity.GetTagItem("presence.node") == app.Tracker.Self.Address
        );

        IEnumerable<string> Names() =>
            seen.Where(activity => (string?)activity.GetTagItem("presence.topic") == Room).Select(activity => activity.OperationName);
    }
}
