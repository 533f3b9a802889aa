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

    /// <returns>The root span, if one is needed. Without it, each span of the application starts a trace.</returns>
    public static Activity? Start(string name)
    {
        if (Activity.Current is not { } connection)
            return Source.StartActivity(name);

        Activity.Current = null;
        var call = Source.HasListeners()
            ? Source.StartActivity(name, ActivityKind.Internal, parentContext: default, links: [new(connection.Context)])
            : null;

        // An application can keep state such as the tenant in the baggage, so that needs a span even without a listener.
        foreach (var (key, value) in connection.Baggage)
        {
            call ??= new Activity(name) { ActivityTraceFlags = connection.ActivityTraceFlags }.Start();
            if (call.GetBaggageItem(key) is null)
                call.AddBaggage(key, value);
        }

        return call;
    }

    /// <summary>Stays in the trace of a request, hub method or page event that is still running.</summary>
    public static Activity? StartUnlessInCall(string name) => Activity.Current is { IsStopped: false } ? null : Start(name);
}
