using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Http;

/// <summary>Parses the <c>lease</c> and <c>owner</c> query parameters. Durations have the same format as in configuration.</summary>
internal static class LeaseOwner
{
    public const string DefaultLease = "30s";
    public const string DefaultName = "http";

    /// <exception cref="LimitExceededException">The duration is malformed or out of range, or the owner's name is empty.</exception>
    public static Owner Parse(string? lease, string? name)
    {
        if (name is "")
        {
            throw new LimitExceededException("owner", "empty", "at least one character, or no parameter", option: "the parameter owner");
        }

        try
        {
            return Owner.ParseLease(lease ?? DefaultLease, name ?? DefaultName);
        }
        catch (LimitExceededException refused)
        {
            throw new LimitExceededException(refused.Limit, refused.Value, refused.Allowed, option: "the parameter lease");
        }
    }

    /// <summary>Creates the owner for a request in which the lease duration does not matter.</summary>
    public static Owner Named(string? name) => Parse(DefaultLease, name);
}
