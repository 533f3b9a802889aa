namespace PresenceTracker;

/// <summary>Thrown when an owner tracks a key after a newer login has replaced its own. Nothing is tracked.</summary>
public sealed class LoginReplacedException() : PresenceException(Text)
{
    internal const string Text = "This session has ended because the user logged in somewhere else.";

    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.Replaced;
}
