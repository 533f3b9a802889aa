namespace PresenceTracker.Tests.Support;

internal static class AccessChanges
{
    /// <summary>Completes when the node's sessions have been notified. They subscribed to the event before this method does.</summary>
    public static async Task ReauthorizeAndWaitAsync(this Tracker tracker, string user)
    {
        var notified = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        tracker.ReauthorizationRequested += id => _ = id == user && notified.TrySetResult();
        await Task.WhenAll(tracker.ReauthorizeAsync(user), notified.Task).InTime();
    }

    /// <inheritdoc cref="ReauthorizeAndWaitAsync"/>
    public static async Task BanAndWaitAsync(this Tracker tracker, string user, string topic)
    {
        var notified = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        tracker.BanChanged += (key, ban) => _ = key == user && notified.TrySetResult();
        await Task.WhenAll(tracker.BanAsync(user, TimeSpan.FromHours(1), topic: topic), notified.Task).InTime();
    }
}
