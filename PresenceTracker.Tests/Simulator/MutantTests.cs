using PresenceTracker.Simulator.Mutants;

namespace PresenceTracker.Tests.Simulator;

/// <summary>
/// Checks that the planted bugs (mutants) still apply, and that one is detected. The <c>mutants</c> command runs all of them.
/// </summary>
public sealed class MutantTests
{
    private const int SeedsMax = 20;
    private const int BaselineSeeds = 2;

    private static readonly SourceTree Sources = SourceTree.Find()!;

    private static readonly ImmutableArray<Mutant> All = MutantCatalog.Read(Sources);

    public static TheoryData<string> Names => [.. All.Select(mutant => mutant.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Mutant_patch_matches_the_source_exactly_once(string name) =>
        Assert.All(Named(name).Edits, edit => Assert.Equal(1, edit.CountIn(Sources.Read(edit.File))));

    [Fact]
    public void All_mutants_are_parsed_and_have_unique_names()
    {
        Assert.Distinct(All.Select(mutant => mutant.Name));
        Assert.Equal(Sources.Read("PresenceTracker.Simulator/Mutants/Mutants.md").Split("\n## ").Length - 1, All.Length);
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public void Unmodified_code_passes_and_a_mutant_is_detected()
    {
        var hunt = new MutantHunt(Sources, typeof(PresenceTracker.Simulator.Simulation));

        Assert.Null(hunt.RunBaseline(BaselineSeeds));
        var finding = hunt.Run(Named("dead-replicas-kept"), SeedsMax, _ => { });
        Assert.Equal("IdleChecker", finding?.FoundBy);
    }

    private static Mutant Named(string name) => All.Single(mutant => mutant.Name == name);
}
