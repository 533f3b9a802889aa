using PresenceTracker.Messages;

namespace PresenceTracker.Tests.Library.Messages;

internal static class MessageReading
{
    /// <summary>Reads the next <paramref name="count"/> messages.</summary>
    public static async Task<List<TopicMessage>> TakeAsync(this MessageSubscription subscription, int count)
    {
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        return await subscription.Messages(timeout.Token).Take(count).ToListAsync(timeout.Token);
    }
}
