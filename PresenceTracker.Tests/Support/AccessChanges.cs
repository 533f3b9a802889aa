using PresenceTracker.SignalR.Access;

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

    /// <summary>Completes when the server has recorded the user's next sign-out, which can be after the call has returned.</summary>
    /// <param name="user">Null for any sign-out, including that of a cookie.</param>
    public static Task NextSignOutAsync(this WebServer server, string? user = null)
    {
        var recorded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Services.GetRequiredService<SignOuts>().Added += id => _ = id == (user ?? id) && recorded.TrySetResult();
        return recorded.Task.InTime();
    }
}
