using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Http;

/// <summary>Parses the <c>lease</c> and <c>owner</c> query parameters. Durations have the same format as in configuration.</summary>
internal static class LeaseOwner
{
    private const string DefaultLease = "30s";
    private const string DefaultName = "http";

    /// <exception cref="LimitExceededException">The duration is malformed or out of range, or the owner's name is empty.</exception>
    public static Owner Parse(string? lease, string? name)
    {
        QueryParameters.CheckNotEmpty(name, "owner");

        try
        {
            return Owner.ParseLease(lease ?? DefaultLease, name ?? DefaultName);
        }
        catch (LimitExceededException refused)
        {
            throw new LimitExceededException(refused.Limit, refused.Value, refused.Allowed, option: "the parameter lease");
        }
    }
}
