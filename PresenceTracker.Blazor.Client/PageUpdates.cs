using PresenceTracker.Diagnostics;

namespace PresenceTracker.Blazor.Client;

/// <summary>Runs a page's templates and event handlers outside the trace in which the page was opened.</summary>
internal static class PageUpdates
{
    public static void Run(Action update)
    {
        // Run restores the caller's activity, which cannot be made current again once it has stopped.
        if (ExecutionContext.Capture() is { } context)
            ExecutionContext.Run(context, RunInTrace, update);
        else
            RunInTrace(update);
    }

    private static void RunInTrace(object? update)
    {
        using var trace = CallbackTraces.StartUnlessInCall("presence.page_update");
        ((Action)update!)();
    }
}
