namespace PresenceTracker.Errors;

/// <summary>Thrown instead of an answer that could admit a banned user.</summary>
internal sealed class BansNotLoadedException(string advice) : PresenceException($"The node has not loaded the bans. {advice}")
{
    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.Unavailable;
}
