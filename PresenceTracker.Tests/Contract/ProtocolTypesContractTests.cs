using System.ComponentModel;
using System.Reflection;

namespace PresenceTracker.Tests.Contract;

/// <summary>The public API analyzer skips the implementation types of the protocol assembly, so this test lists them.</summary>
public sealed class ProtocolTypesContractTests
{
    private const string Rule = """
        The public types of PresenceTracker.Protocol. Do not remove a line: a released type stays public.
        Do not add one either: make a new type internal, also if it is nested in a public one.


        """;

    [Fact]
    public void The_public_types_of_the_protocol_match_the_approved_file()
    {
        var lines =
            from type in typeof(PresenceSet).Assembly.GetExportedTypes()
            select $"{type.FullName}{(IsHidden(type) ? "" : " (shown in IntelliSense)")}\n";

        Approved.Verify("protocol-types", Rule + string.Concat(lines.Order(StringComparer.Ordinal)));
    }

    private static bool IsHidden(Type type) =>
        type.DeclaringType is { } outer
            ? IsHidden(outer)
            : type.GetCustomAttribute<EditorBrowsableAttribute>()?.State == EditorBrowsableState.Never;
}
