using System.Text.Json.Serialization;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>A limit that a measured value must meet.</summary>
/// <param name="What">The text printed after the value, such as "of the baseline".</param>
internal sealed record Bar(string What, double Measured, double Limit, [property: JsonPropertyName("IsLowest")] bool IsMinimum)
{
    public bool IsMet => IsMinimum ? Measured >= Limit : Measured <= Limit;

    public static Bar AtLeast(string what, double measured, double limit) => new(what, measured, limit, IsMinimum: true);

    public static Bar AtMost(string what, double measured, double limit) => new(what, measured, limit, IsMinimum: false);
}
