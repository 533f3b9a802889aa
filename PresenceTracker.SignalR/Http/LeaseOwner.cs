using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Http;

/// <summary>The owner that a request names: a lease with its duration, written as the options have times.</summary>
internal static class LeaseOwner
{
    public const string DefaultLease = "30s";
    public const string DefaultName = "http";

    /// <exception cref="LimitExceededException">The duration cannot be read, or is out of range; or the owner has no name.</exception>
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

    /// <summary>The owner without regard to how long its lease is.</summary>
    public static Owner Named(string? name) => Parse(DefaultLease, name);
}
