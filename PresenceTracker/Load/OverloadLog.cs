using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Load;

/// <summary>Warns of each cause of overload, at most once in ten minutes.</summary>
internal sealed class OverloadLog(ProcessLoad load, bool isProtected, ILogger log, TimeProvider clock)
{
    private const string PgoRemedy = "set <TieredPGO>false</TieredPGO> in the project file. If that is not enough, ";

    private readonly LogThrottle _throttle = new(clock);

    public void Write(LoadSample sample)
    {
        if (sample.IsSlow && _throttle.ShouldLog(nameof(sample.IsSlow)))
            log.ThreadPoolOverloaded(
                load.UsesDynamicPgo ? PgoRemedy : "",
                Describe("If clients send many meta updates, those are published less often")
            );
        if (sample.IsFull && _throttle.ShouldLog(nameof(sample.IsFull)))
            log.HeapNearlyFull(load.HeapLimit >> 20, Describe("New connections and presences are rejected"));
    }

    private string Describe(string protection) =>
        isProtected
            ? $"{protection}, unless you turn presence.overload-protection off."
            : "Nothing is shed or rejected, because presence.overload-protection is off.";
}
