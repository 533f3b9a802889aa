using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.EndToEndTests.Deployments;

internal enum BackendRequestKind
{
    Put,
    Delete,
    RemoveByKey,
    RemoveByOwner,
}

/// <param name="Key">Also the name of the owner.</param>
internal sealed record BackendRequest(string Key, BackendRequestKind Kind, string Meta, bool IsInvisible, int Seconds);

/// <summary>Whatever keeps the leases of <see cref="RandomLeaseCalls"/>.</summary>
internal interface ILeaseService
{
    /// <returns>False if the request timed out, so that a <c>Put</c> may or may not take effect.</returns>
    Task<bool> SendAsync(BackendRequest request);

    /// <returns>What each node shows, by key.</returns>
    Task<ILookup<string, ShownLease>[]> ReadAsync();
}

/// <summary>A backend that makes a few random calls for each of many leases, and checks them with <see cref="LeaseOrderRule"/>.</summary>
internal sealed class RandomLeaseCalls(ILeaseService service, int seed)
{
    private const int Leases = 1_000;
    private const int ShortSeconds = 1;
    private const int LongSeconds = 3_600;

    private readonly Random _random = new(seed);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Dictionary<string, List<RecordedCall>> _histories = [];
    private int _metas;

    public async Task AssertOrderAsync(ITestOutputHelper output, string name)
    {
        while (_histories.Count < Leases)
            await WriteHistoryAsync($"user{_histories.Count}");
        await WaitForShortLeasesAsync();

        var calls = _histories.Values.SelectMany(history => history).ToList();
        var failed = calls.Count(call => call.HasFailed);
        List<string> violations = [];
        try
        {
            await Eventually.HoldsAsync($"the result of the last calls, with seed {seed}", TimeSpan.FromSeconds(10), async () =>
            {
                violations = [.. ViolationsOf(await service.ReadAsync())];
                return violations is [] ? null : string.Join('\n', violations.Take(5));
            });
        }
        finally
        {
            Figures.Print(
                output,
                $"{name}: {violations.Count} of {Leases:n0} leases lost a later write ({calls.Count:n0} calls, {failed} failed)"
            );
        }

        // A failed call excuses either outcome, so many of them would leave nothing to check.
        Assert.InRange(failed, 0, calls.Count / 100);
    }

    private async Task WriteHistoryAsync(string key)
    {
        var history = _histories[key] = [.. await SendAsync(Draw(key) with { Kind = BackendRequestKind.Put })];
        for (var steps = _random.Next(1, 4); steps > 0; steps--)
            history.AddRange(await SendAsync(_random.Next(8) == 0 ? [Draw(key), Draw(key)] : [Draw(key)]));
    }

    private BackendRequest Draw(string key)
    {
        var kind = _random.Next(12) switch
        {
            0 or 1 => BackendRequestKind.Delete,
            2 => BackendRequestKind.RemoveByKey,
            3 => BackendRequestKind.RemoveByOwner,
            _ => BackendRequestKind.Put,
        };
        return new(key, kind, $$"""{"n":{{++_metas}}}""", _random.Next(4) == 0, _random.Next(6) == 0 ? ShortSeconds : LongSeconds);
    }

    // Overlapping requests share their beginning, because a stall of this process can send them in any order.
    private Task<RecordedCall[]> SendAsync(params BackendRequest[] requests)
    {
        var began = _clock.Elapsed;
        return Task.WhenAll(requests.Select(RecordAsync));

        async Task<RecordedCall> RecordAsync(BackendRequest request)
        {
            // An end or a removal that has timed out must still take effect.
            var succeeded = await service.SendAsync(request) || request.Kind != BackendRequestKind.Put;
            var write = new RecordedCall($"{request.Kind}", began, succeeded ? _clock.Elapsed : null) { HasFailed = !succeeded };
            return request.Kind != BackendRequestKind.Put
                ? write with
                {
                    IsListed = false,
                    IsEnd = true,
                }
                : write with
                {
                    Description = $"Put {request.Meta} for {request.Seconds} s{(request.IsInvisible ? ", invisible," : "")}",
                    IsListed = request.Seconds == LongSeconds,
                    Meta = request.Meta,
                    IsInvisible = request.IsInvisible,
                };
        }
    }

    // The marker outlasts every short lease, and gives late or repeated ends the time to do harm.
    private async Task WaitForShortLeasesAsync()
    {
        const string Marker = "marker";
        await service.SendAsync(new BackendRequest(Marker, BackendRequestKind.Put, "{}", IsInvisible: false, ShortSeconds + 2));
        await Eventually.HoldsAsync("the expiry of the marker", Expect.WaitTimeout, async () =>
            (await service.ReadAsync()).Any(node => node.Contains(Marker)) ? "It is listed." : null
        );
    }

    private IEnumerable<string> ViolationsOf(ILookup<string, ShownLease>[] nodes)
    {
        foreach (var (key, history) in _histories)
        {
            var violation = nodes
                .Select(node => LeaseOrderRule.FindViolation(history, [.. node[key]]))
                .FirstOrDefault(found => found is not null);
            if (violation is not null || !nodes.All(node => node[key].SequenceEqual(nodes[0][key])))
                yield return $"{key}: {violation ?? "the nodes disagree"}";
        }
    }
}
