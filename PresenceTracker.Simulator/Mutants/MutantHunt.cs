namespace PresenceTracker.Simulator.Mutants;

/// <summary>Runs seeds against a planted bug until a checker fails.</summary>
/// <param name="simulation">The type of simulation to run.</param>
internal sealed class MutantHunt(SourceTree sources, Type simulation)
{
    private const int ProgressSeeds = 100;
    private const int ReportingNodesMax = 4;

    private readonly MutantCompiler _compiler = new(sources, simulation);

    /// <returns>The first failure of the unmodified sources; null if all seeds pass, as they should.</returns>
    public MutantFinding? RunBaseline(int seeds) => Run([], seeds, _ => { });

    /// <param name="progress">Periodically receives the number of seeds that have passed.</param>
    /// <returns>Null if no seed revealed the bug.</returns>
    public MutantFinding? Run(Mutant mutant, int seedsMax, Action<int> progress) => Run(mutant.Edits, seedsMax, progress);

    private MutantFinding? Run(ImmutableArray<SourceEdit> edits, int seedsMax, Action<int> progress)
    {
        var assemblies = _compiler.Compile(edits);
        var tried = 0;
        foreach (var seeds in SeedsFor(edits).Take(seedsMax).Chunk(Environment.ProcessorCount))
        {
            foreach (var (seed, failure) in seeds.AsParallel().AsOrdered().Select(seed => (seed, assemblies.Run(seed))).ToList())
            {
                if (failure is var (foundBy, message))
                    return new MutantFinding(seed, foundBy, message);
                if (++tried % ProgressSeeds == 0)
                    progress(tried);
            }
        }

        return null;
    }

    /// <summary>
    /// A bug in event reporting needs a run with an event receiver, and small clusters run several times faster. A bug in rooms needs a
    /// seed that runs their simulation.
    /// </summary>
    private static IEnumerable<ulong> SeedsFor(ImmutableArray<SourceEdit> edits)
    {
        var seeds = Enumerable.Range(1, int.MaxValue).Select(seed => (ulong)seed);
        return Changes("/Reporting/") ? seeds.Where(seed => SwarmOptions.Draw(seed) is { Reporting: not null, Nodes: <= ReportingNodesMax })
            : Changes("/Rooms/Decisions/")
                ? seeds.Select(seed => seed * RoomOrderSimulation.SeedInterval * AdmissionSimulation.SeedInterval)
            : Changes("/Rooms/") ? seeds.Select(seed => seed * RoomStateSimulation.SeedInterval)
            : seeds;

        bool Changes(string path) => edits.Any(edit => edit.File.Contains(path, StringComparison.Ordinal));
    }
}

/// <summary>The failure that revealed a planted bug.</summary>
/// <param name="Seed">The first seed that failed.</param>
/// <param name="FoundBy">The name of the checker or exception.</param>
/// <param name="Message">The failure message.</param>
internal sealed record MutantFinding(ulong Seed, string FoundBy, string Message);
