using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Http.Input;

/// <summary>Validates query parameters. Endpoints bind them as text, so that an error can name the value and what is allowed.</summary>
internal static class QueryParameters
{
    private const string DefaultOwner = "http";

    private static readonly TimeSpan DefaultLease = TimeSpan.FromSeconds(30);

    // A backend sends the same lease with most requests, and a duration takes microseconds to parse.
    private static ParsedLease? _lastLease;

    public static bool IsSet(string? value, string name) => ParseFlag(value, name) == true;

    /// <returns>Null if the parameter is absent.</returns>
    public static bool? ParseFlag(string? value, string name) =>
        value is null ? null
        : bool.TryParse(value, out var isSet) ? isSet
        : throw Invalid(name, value, "true or false");

    /// <summary>An empty value is usually an unset variable, and must not count as a missing parameter.</summary>
    public static void CheckNotEmpty(string? value, string name)
    {
        if (value is "")
            throw Invalid(name, "empty", "at least one character, or no parameter");
    }

    /// <summary>Parses the parameters <c>lease</c> and <c>owner</c>. Durations have the same format as in configuration.</summary>
    /// <exception cref="LimitExceededException">The duration is malformed or out of range, or the owner's name is empty.</exception>
    public static Owner ParseLease(string? lease, string? owner)
    {
        CheckNotEmpty(owner, "owner");
        if (lease is null)
            return (Owner.LeaseOwner)Owner.Lease(DefaultLease, owner ?? DefaultOwner) with { KeepsDuration = true };

        try
        {
            var parsed = _lastLease is { } last && last.Text == lease ? last : _lastLease = new(lease, Owner.ParseLeaseDuration(lease));
            return Owner.Lease(parsed.Duration, owner ?? DefaultOwner);
        }
        catch (LimitExceededException refused)
        {
            throw new LimitExceededException(refused.Limit, refused.Value, refused.Allowed, option: "the parameter lease");
        }
    }

    public static LimitExceededException Invalid(string name, string value, string allowed) =>
        new(name, value, allowed, $"the parameter {name}");

    private sealed record ParsedLease(string Text, TimeSpan Duration);
}
