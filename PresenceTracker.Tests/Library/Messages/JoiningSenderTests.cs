using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.Library.Messages;

[Trait(Suite.Name, Suite.Slow)]
public sealed class JoiningSenderTests
{
    [Fact]
    public async Task A_send_fails_and_is_logged_if_the_node_stops_before_it_has_joined()
    {
        var log = new RecordingLoggerProvider("");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = 0,
                Seeds = { $"127.0.0.1:{FreePorts.Take()}" },
                LoggerFactory = loggers,
            }
        );

        // The seed never responds. The channel opens after 2 s, but the send waits, because the node keeps trying to join.
        var channel = await node.Tracker.OpenChannelAsync("scores").InTime();
        var sending = channel.SendAsync(new byte[1]);
        await node.Tracker.LeaveAsync().InTime();

        await Assert.ThrowsAsync<TrackerStoppedException>(() => sending.InTime());
        await Expect.UntilAsync(
            () => log.Entries.Any(entry => entry.Text.Contains("1 messages were not sent", StringComparison.Ordinal)),
            "the log"
        );
    }
}
