using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Clients;

internal static class MessageBurst
{
    /// <summary>Publishes faster than a client with a 64 KiB queue can read, until the server has dropped a message.</summary>
    public static async Task UntilDroppedAsync(Tracker tracker, string topic, MeterProbe metrics)
    {
        var text = new string('x', 60_000);
        for (var round = 0; metrics.Read("presence.clients.missed") == 0; round++)
        {
            Assert.InRange(round, 0, 200);
            await Task.WhenAll(Enumerable.Range(0, 50).Select(async _ => await tracker.PublishAsync(topic, "said", text)));
        }
    }
}
