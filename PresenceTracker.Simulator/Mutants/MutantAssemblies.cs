using System.Reflection;
using System.Runtime.Loader;

namespace PresenceTracker.Simulator.Mutants;

/// <summary>A copy of the protocol and the simulator with a planted bug.</summary>
internal sealed class MutantAssemblies
{
    // Not collectible: in a collectible context, long runs threw NullReferenceExceptions that replaying the seed did not reproduce.
    private readonly AssemblyLoadContext _context = new("mutant");
    private readonly Func<ulong, object> _run;
    private readonly PropertyInfo _failure;
    private readonly PropertyInfo _foundBy;

    /// <param name="simulation">Which kind of run: <see cref="Simulation"/> or <see cref="ClientSimulation"/>.</param>
    public MutantAssemblies(IReadOnlyList<byte[]> images, Type simulation)
    {
        // References resolve to these assemblies first, and only then to the originals with the same names.
        var loaded = images.Select(image => _context.LoadFromStream(new MemoryStream(image))).ToList();
        var run = loaded[^1].GetType(simulation.FullName!, throwOnError: true)!.GetMethod(nameof(Simulation.Run))!;
        _run = seed => run.Invoke(null, [seed, false, null])!;
        _failure = run.ReturnType.GetProperty(nameof(RunReport.Failure))!;
        _foundBy = run.ReturnType.GetProperty(nameof(RunReport.FoundBy))!;
    }

    /// <summary>Runs a seed with the planted bug.</summary>
    /// <returns>The checker that failed and its message; null if the seed passed.</returns>
    public (string FoundBy, string Message)? Run(ulong seed)
    {
        var report = _run(seed);
        return _failure.GetValue(report) is string message ? ((string)_foundBy.GetValue(report)!, message) : null;
    }
}
