using System.Text.Json.Serialization;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>A limit that a measured value must meet.</summary>
/// <remarks>Speed depends on the machine, so its target is a ratio within one run, unless the manual promises a time.</remarks>
/// <param name="What">The text printed after the value, such as "of the baseline".</param>
internal sealed record Target(string What, double Measured, double Limit, [property: JsonPropertyName("IsLowest")] bool IsMinimum)
{
    public bool IsMet => IsMinimum ? Measured >= Limit : Measured <= Limit;

    public static Target AtLeast(string what, double measured, double limit) => new(what, measured, limit, IsMinimum: true);

    public static Target AtMost(string what, double measured, double limit) => new(what, measured, limit, IsMinimum: false);
}
