using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>The clock for token expiry, rate limits and the timeouts of clients, which an application's tests may replace.</summary>
internal static class ApplicationClock
{
    public static TimeProvider Of(IServiceProvider services) =>
        services.GetService<TimeProvider>() ?? services.GetRequiredService<Tracker>().SystemClock;
}
