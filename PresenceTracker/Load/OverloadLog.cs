using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Load;

/// <summary>Warns of each cause of overload, at most once in ten minutes.</summary>
internal sealed class OverloadLog(ProcessLoad load, ILogger log, TimeProvider clock)
{
    private readonly LogThrottle _throttle = new(clock);

    public void Write(LoadSample sample)
    {
        if (sample.IsSlow && _throttle.ShouldLog(nameof(sample.IsSlow)))
            log.ThreadPoolOverloaded();
        if (sample.IsFull && _throttle.ShouldLog(nameof(sample.IsFull)))
            log.HeapNearlyFull(load.HeapLimit >> 20);
    }
}
