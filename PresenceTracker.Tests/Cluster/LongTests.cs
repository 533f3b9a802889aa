using Xunit.Sdk;

namespace PresenceTracker.Tests.Cluster;

/// <summary>
/// Some scenarios take minutes at full size. By default their tests run a reduced version. Set <c>PRESENCE_LONG_TESTS=1</c> to
/// run them at full size, or <c>PRESENCE_LONG_TESTS=soak</c> to also repeat them many times.
/// </summary>
internal static class LongTests
{
    private static readonly string? Mode = Environment.GetEnvironmentVariable("PRESENCE_LONG_TESTS");

    public static bool AreOn => Mode is "1" or "soak";

    public static bool IsSoak => Mode == "soak";

    public static string? SkipReason => AreOn ? null : "Set PRESENCE_LONG_TESTS=1 to run this test.";

    /// <summary>How often to repeat a scenario. Its reduced version runs once.</summary>
    public static int Rounds(int full, int soak) =>
        IsSoak ? soak
        : AreOn ? full
        : 1;
}

/// <summary>A test that only <c>.ci/long</c> runs. If a filter selects it while <see cref="LongTests"/> are off, it is skipped.</summary>
[AttributeUsage(AttributeTargets.Method)]
[TraitDiscoverer(LongTraitDiscoverer.TypeName, LongTraitDiscoverer.AssemblyName)]
internal sealed class LongFactAttribute : FactAttribute, ITraitAttribute
{
    public LongFactAttribute() => Skip = LongTests.SkipReason;
}

/// <inheritdoc cref="LongFactAttribute"/>
[AttributeUsage(AttributeTargets.Method)]
[TraitDiscoverer(LongTraitDiscoverer.TypeName, LongTraitDiscoverer.AssemblyName)]
internal sealed class LongTheoryAttribute : TheoryAttribute, ITraitAttribute
{
    public LongTheoryAttribute() => Skip = LongTests.SkipReason;
}

/// <summary>Marks a test, or all tests of a class, that <c>.ci/run</c> runs at a reduced size and <c>.ci/long</c> at full size.</summary>
[AttributeUsage(AttributeTargets.Method | AttributeTargets.Class)]
[TraitDiscoverer(LongTraitDiscoverer.TypeName, LongTraitDiscoverer.AssemblyName)]
internal sealed class HasLongFormAttribute : Attribute, ITraitAttribute;

/// <summary>Adds the traits by which <c>.ci/long</c> selects its tests, and the two suites exclude those without a short form.</summary>
public sealed class LongTraitDiscoverer : ITraitDiscoverer
{
    internal const string TypeName = "PresenceTracker.Tests.Cluster." + nameof(LongTraitDiscoverer);
    internal const string AssemblyName = "PresenceTracker.Tests";

    public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute) =>
        traitAttribute is IReflectionAttributeInfo { Attribute: HasLongFormAttribute }
            ? [new("Length", "Long")]
            : [new("Length", "Long"), new(Suite.Name, "Long")];
}
