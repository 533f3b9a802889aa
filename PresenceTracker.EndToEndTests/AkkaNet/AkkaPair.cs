namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>Controls an <see cref="AkkaProgram"/> in a child process. Disposing it kills the process.</summary>
internal sealed class AkkaProcess(AkkaProgramOptions options)
    : ConsoleProcess(typeof(AkkaProcess).Assembly.Location, AkkaProgram.Name, JsonSerializer.Serialize(options))
{
    public int Port => options.Port;

    public Task StartedAsync() => PrintsAsync("^started$");

    /// <summary>
    /// Runs a command and returns the program's state. <c>work</c> starts its workers, <c>watch PORT</c> watches those of another node,
    /// <c>stop N</c> stops one worker, and <c>see</c> changes nothing.
    /// </summary>
    public async Task<AkkaProgramView> AskAsync(string command)
    {
        await WriteLineAsync(command);
        return JsonSerializer.Deserialize<AkkaProgramView>(await NextLineAsync())!;
    }

    /// <summary>Waits until the program's tracker lists the given number of presences.</summary>
    public Task WaitForCountAsync(int count) => Eventually.HoldsAsync($"{count} listed at {Port}", TimeSpan.FromSeconds(30), async () =>
        {
            var listed = (await AskAsync("see")).Listed;
            return listed.Length == count ? null : $"{string.Join(", ", listed)}\n{Log}";
        });
}

/// <summary>The state of two applications after one was paused. Their ports are replaced with <c>witness</c> and <c>paused</c>.</summary>
internal sealed record AkkaOutcome(AkkaProgramView Witness, AkkaProgramView Paused, string Log)
{
    /// <summary>Whether Akka still connects the two.</summary>
    public bool IsConnected => Witness.Quarantined.IsEmpty && Paused.Quarantined.IsEmpty;
}

/// <summary>
/// Two applications in one cluster that watch each other's workers. One is paused, and the other (the witness) keeps running. Disposing the
/// pair kills both.
/// </summary>
internal sealed class AkkaPair : IAsyncDisposable
{
    // Death watch learns the remote UID from its first heartbeat response. Until then, it can only disconnect and not quarantine.
    private static readonly TimeSpan DeathWatchSetupTime = TimeSpan.FromSeconds(4);

    // Long enough for Akka.NET's default failure detection to reach a decision.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(20);

    // A quarantined node notices that only through missing heartbeats. After a pause has skewed the failure detector's short history, that
    // can take minutes.
    private static readonly TimeSpan TerminationTimeout = TimeSpan.FromMinutes(4);

    private readonly AkkaProcess _witness;
    private readonly AkkaProcess _paused;

    private AkkaPair(AkkaProcess witness, AkkaProcess paused) => (_witness, _paused) = (witness, paused);

    /// <summary>Starts both applications, and waits until their trackers have converged and they watch each other's workers.</summary>
    public static async Task<AkkaPair> StartAsync(AkkaProgramKind kind, bool hasTracker, string hocon = "")
    {
        // If a cluster splits evenly, Akka.Cluster keeps the side with the lowest address, so the witness gets the lower port.
        var port = FreePorts.TakeRange(2);
        var seeds = hasTracker && kind == AkkaProgramKind.Remoting ? $"\npresence.seeds = [\"127.0.0.1:{port}\"]" : "";

        // Start the seed first, because Akka.Remote gates an address for 5 s after a failed connection attempt.
        var witness = await new AkkaProcess(new AkkaProgramOptions(kind, port, port, hasTracker, hocon + seeds)).StartedAsync(first =>
            first.StartedAsync()
        );
        var other = new AkkaProcess(new AkkaProgramOptions(kind, port + 1, port, hasTracker, hocon + seeds));
        return await new AkkaPair(witness, other).StartedAsync(async _ =>
        {
            await other.StartedAsync();
            if (hasTracker)
                await Task.WhenAll(witness.WaitForCountAsync(2), other.WaitForCountAsync(2));
            await Task.WhenAll(witness.AskAsync("work"), other.AskAsync("work"));
            await Task.WhenAll(witness.AskAsync($"watch {other.Port}"), other.AskAsync($"watch {witness.Port}"));
        });
    }

    /// <summary>Pauses one application. A worker of the other stops during the pause, and one worker of each stops afterwards.</summary>
    public async Task<AkkaOutcome> PauseAsync(TimeSpan pause)
    {
        await WaitAsync(DeathWatchSetupTime);
        _paused.Pause();
        await _witness.AskAsync("stop 0");
        await WaitAsync(pause);
        _paused.Resume();
        await Task.WhenAll(_witness.AskAsync("stop 1"), _paused.AskAsync("stop 1"));
        await WaitAsync(Settling);
        var (witness, paused) = (await _witness.AskAsync("see"), await _paused.AskAsync("see"));
        if (!witness.Quarantined.IsEmpty || !paused.Quarantined.IsEmpty)
        {
            await Eventually.HoldsAsync("both nodes see all workers terminate", TerminationTimeout, async () =>
            {
                (witness, paused) = (await _witness.AskAsync("see"), await _paused.AskAsync("see"));
                return witness.Terminated.Length == AkkaProgram.Workers && paused.Terminated.Length == AkkaProgram.Workers
                    ? null
                    : $"{string.Join(", ", witness.Terminated)}; {string.Join(", ", paused.Terminated)}\n{Log()}";
            });
        }

        return new AkkaOutcome(ReplacePorts(witness), ReplacePorts(paused), Log());
    }

    public async ValueTask DisposeAsync()
    {
        await _witness.DisposeAsync();
        await _paused.DisposeAsync();
    }

    private string Log() => $"{_witness.Log}\n{_paused.Log}";

    // A fixed wait, because the test observes what Akka.NET does within a given time.
    private static async Task WaitAsync(TimeSpan time)
    {
        using var timer = new PeriodicTimer(time);
        Assert.True(await timer.WaitForNextTickAsync());
    }

    private AkkaProgramView ReplacePorts(AkkaProgramView seen) =>
        new(
            ReplacePorts(seen.Members),
            ReplacePorts(seen.Terminated),
            [.. ReplacePorts(seen.Quarantined).Distinct()],
            ReplacePorts(seen.Listed)
        );

    private ImmutableArray<string> ReplacePorts(IEnumerable<string> texts) =>
        [
            .. texts
                .Select(text =>
                    text.Replace($"{_witness.Port}", "witness", StringComparison.Ordinal)
                        .Replace($"{_paused.Port}", "paused", StringComparison.Ordinal)
                )
                .Order(StringComparer.Ordinal),
        ];
}
