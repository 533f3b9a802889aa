using System.Diagnostics;

namespace PresenceTracker.Subscriptions;

/// <summary>
/// Ends the subscriptions that HTTP requests read on a stopping node. The node waits for the web server, which waits for its requests
/// without canceling them. An event stream in turn waits for the node, so the shutdown would last until its timeout.
/// </summary>
internal sealed class RequestReads(TimeProvider clock, CancellationToken withdrawn)
{
    // ASP.NET Core starts this activity if it logs or traces. IHttpContextAccessor would add a cost to all of the application's requests.
    private const string RequestActivity = "Microsoft.AspNetCore.Hosting.HttpRequestIn";

    // Lets a request finish that only waits for a reply.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);

    /// <summary>Call this when an enumeration begins, and dispose the result when it ends. Has no effect outside a request.</summary>
    /// <remarks>A grace that has begun runs on, because a stream may start a new enumeration after each heartbeat.</remarks>
    public CancellationTokenRegistration Register(Action<Exception> fail)
    {
        var request = Activity.Current;
        while (request is { OperationName: not RequestActivity })
            request = request.Parent;
        return request is null ? default : withdrawn.Register(() => _ = FailAfterGraceAsync(request, fail));
    }

    private async Task FailAfterGraceAsync(Activity request, Action<Exception> fail)
    {
        await Task.Delay(Grace, clock, CancellationToken.None).ConfigureAwait(false);

        // A job inherits the activity of the request that started it.
        if (!request.IsStopped)
            fail(new TrackerStoppedException(TrackerStoppedException.RequestedReason));
    }
}
