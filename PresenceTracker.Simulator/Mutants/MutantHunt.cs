namespace PresenceTracker.Simulator.Mutants;

/// <summary>Runs planted bugs until something finds them.</summary>
/// <param name="simulation">Which kind of run is to find them.</param>
internal sealed class MutantHunt(SourceTree sources, Type simulation)
{
    private const int ProgressSeeds = 100;
    private const int ReportingNodesMax = 4;

    private readonly MutantCompiler _compiler = new(sources, simulation);

    /// <returns>What is found without any bug, which shows that the hunt itself is sound; null if nothing is.</returns>
    public MutantFinding? RunSound(int seeds) => Run([], seeds, _ => { });

    /// <param name="progress">Told now and then how many seeds have found nothing.</param>
    /// <returns>Null if no seed found it.</returns>
    public MutantFinding? Run(Mutant mutant, int seedsMax, Action<int> progress) => Run(mutant.Edits, seedsMax, progress);

    private MutantFinding? Run(ImmutableArray<SourceEdit> edits, int seedsMax, Action<int> progress)
    {
        using var assemblies = _compiler.Compile(edits);
        var tried = 0;
        foreach (var seeds in SeedsFor(edits).Take(seedsMax).Chunk(Environment.ProcessorCount))
        {
            foreach (var (seed, failure) in seeds.AsParallel().AsOrdered().Select(seed => (seed, assemblies.Run(seed))).ToList())
            {
                if (failure is var (by, what))
                    return new MutantFinding(seed, by, what);
                if (++tried % ProgressSeeds == 0)
                    progress(tried);
            }
        }

        return null;
    }

    /// <summary>A bug in event reporting needs a run with a receiver. Small clusters run several times faster.</summary>
    private static IEnumerable<ulong> SeedsFor(ImmutableArray<SourceEdit> edits)
    {
        var seeds = Enumerable.Range(1, int.MaxValue).Select(seed => (ulong)seed);
        return edits.Any(edit => edit.File.Contains("/Reporting/", StringComparison.Ordinal))
            ? seeds.Where(seed => SwarmOptions.Draw(seed) is { Reporting: not null, Nodes: <= ReportingNodesMax })
            : seeds;
    }
}

/// <summary>What found a planted bug.</summary>
/// <param name="Seed">The first that did, of those from 1 on.</param>
/// <param name="By">The checker, or the exception of a core that found its own state broken.</param>
/// <param name="What">What was wrong.</param>
internal sealed record MutantFinding(ulong Seed, string By, string What);
