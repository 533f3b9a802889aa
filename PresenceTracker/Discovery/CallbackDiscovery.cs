using PresenceTracker.Configuration;

namespace PresenceTracker.Discovery;

/// <summary>Gets node addresses from <see cref="PresenceTrackerOptions.DiscoveryCallback"/>.</summary>
internal sealed class CallbackDiscovery(Func<string, CancellationToken, Task<IEnumerable<string>>> callback, DiscoveryContext context)
    : IDiscovery
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private Task<List<string>>? _call;

    public string Name => nameof(PresenceTrackerOptions.DiscoveryCallback);

    public DiscoverySource Source => DiscoverySource.Callback;

    public async Task<DiscoveryResult> PollAsync(CancellationToken cancellation)
    {
        var timedOut = DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, $"it did not complete within {TimeText.Write(Timeout)}");

        // Calls to a callback that ignores its token must not pile up.
        if (_call is { IsCompleted: false })
            return timedOut;

        using var timeout = new CancellationTokenSource(Timeout, context.Clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        var token = linked.Token;
        var readMax = context.CountMax + 1;
        try
        {
            // On the thread pool, because the callback may block, and so may enumerating its result.
            _call = Task.Run(async () => (await callback(context.Self, token).ConfigureAwait(false)).Take(readMax).ToList(), token);
            return Validate(await _call.WaitAsync(token).ConfigureAwait(false));
        }
        catch (Exception failure) when (!cancellation.IsCancellationRequested)
        {
            return timeout.IsCancellationRequested
                ? timedOut
                : DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, $"it threw {failure.GetType().Name}: {failure.Message}");
        }
    }

    private DiscoveryResult Validate(List<string> returned)
    {
        var byValidity = returned
            .Take(context.CountMax)
            .Where(address => !string.IsNullOrWhiteSpace(address))
            .Select(PlainText.Address)
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal)
            .ToLookup(address => NodeAddress.IsValid(address) && !PlainText.LacksPort(address));
        List<DiscoveryFault> faults = [];
        if (byValidity[false].FirstOrDefault() is { } invalid)
        {
            var detail = $"invalid address (expected {NodeAddress.Form}): {Excerpt.Of(invalid)}";
            faults.Add(new DiscoveryFault(DiscoveryFaultKind.BadLine, byValidity[false].Count(), detail));
        }

        if (returned.Count > context.CountMax)
        {
            faults.Add(new DiscoveryFault(DiscoveryFaultKind.TooMany, 1, $"only the first {context.CountMax} of its addresses are used"));
        }

        return new DiscoveryResult([.. byValidity[true]], [.. faults]);
    }
}
