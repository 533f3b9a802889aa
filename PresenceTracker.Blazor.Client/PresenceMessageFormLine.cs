namespace PresenceTracker;

/// <summary>A line that a user has submitted in a <see cref="PresenceMessageForm"/>.</summary>
public sealed class PresenceMessageFormLine
{
    /// <summary>A random ID from the browser, which a retry keeps. Store it with the sender to recognize a saved line.</summary>
    public required string ClientId { get; init; }

    /// <summary>The text, as typed.</summary>
    public required string Text { get; init; }
}
