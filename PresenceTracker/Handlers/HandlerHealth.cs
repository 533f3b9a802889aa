using Microsoft.Extensions.Logging;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>Tells an event that a handler cannot process from an outage of the handler, and reports outages. Thread-safe.</summary>
/// <param name="outages">The handlers that the health check reports.</param>
internal sealed class HandlerHealth(string name, HandlerOutages outages, ILogger logger)
{
    private long _lastCall;
    private long _lastSuccess;
    private long _lastKeyChangeSuccess;
    private bool _hasOutage;

    /// <summary>Numbers the calls in the order of their start.</summary>
    public long BeginCall() => Interlocked.Increment(ref _lastCall);

    /// <summary>The number of the call that has started last.</summary>
    public long LastCall => Volatile.Read(ref _lastCall);

    public void OnSuccess(long call, HandlerEvent handled)
    {
        Volatile.Write(ref _lastSuccess, call);
        if (handled.Key == KeyChange.None)
            return;

        Volatile.Write(ref _lastKeyChangeSuccess, call);
        EndOutage();
    }

    /// <summary>Whether a call that started after this one has succeeded, with an event that is comparable to the failing one.</summary>
    /// <remarks>Many handlers ignore all events but a key's first join and last leave, so those succeed during an outage too.</remarks>
    public bool HasWorkedSince(long call, HandlerEvent failing) =>
        call < (failing.Key == KeyChange.None ? Volatile.Read(ref _lastSuccess) : Volatile.Read(ref _lastKeyChangeSuccess));

    public void BeginOutage()
    {
        if (Interlocked.Exchange(ref _hasOutage, true))
            return;

        outages.Add(name);
        HandlerLog.Outage(logger, name);
    }

    public void EndOutage()
    {
        if (!Volatile.Read(ref _hasOutage) || !Interlocked.Exchange(ref _hasOutage, false))
            return;

        outages.Remove(name);
        HandlerLog.Recovered(logger, name);
    }
}
