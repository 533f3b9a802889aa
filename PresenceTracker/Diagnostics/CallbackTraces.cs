using System.Diagnostics;

namespace PresenceTracker.Diagnostics;

/// <summary>
/// Gives a call of the application's code its own trace, as SignalR does for a hub method. Such a call runs in its connection's execution
/// context, whose activity would otherwise collect spans for as long as the connection is open.
/// </summary>
/// <remarks>Call it in an async method, so that the method's caller keeps its activity.</remarks>
internal static class CallbackTraces
{
    // A separate source, because one change can cause a call for every client.
    private static readonly ActivitySource Source = new("PresenceTracker.Callbacks");

    /// <returns>The root span; null if the connection has no activity and nothing listens.</returns>
    public static Activity? Start(string name)
    {
        if (Activity.Current is not { } connection)
            return Source.StartActivity(name);

        Activity.Current = null;
        var call = Source.HasListeners()
            ? Source.StartActivity(name, ActivityKind.Internal, parentContext: default, links: [new(connection.Context)])
            : null;

        // An application can log the trace ID, or read its tenant from the activity, so it gets one even without a listener.
        call ??= new Activity(name) { ActivityTraceFlags = connection.ActivityTraceFlags }.Start();
        foreach (var (key, value) in connection.EnumerateTagObjects())
            call.AddTag(key, value);
        foreach (var (key, value) in connection.Baggage)
        {
            if (call.GetBaggageItem(key) is null)
                call.AddBaggage(key, value);
        }

        return call;
    }

    /// <summary>Stays in the trace of a request, hub method or page event that is still running.</summary>
    public static Activity? StartUnlessInCall(string name) => Activity.Current is { IsStopped: false } ? null : Start(name);
}
