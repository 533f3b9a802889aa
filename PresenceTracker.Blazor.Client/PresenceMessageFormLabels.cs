namespace PresenceTracker;

/// <summary>The texts of a <see cref="PresenceMessageForm"/>. Set them to translate it.</summary>
public sealed class PresenceMessageFormLabels
{
    /// <summary>The accessible name of the input.</summary>
    public string Message { get; init; } = "Message";

    /// <summary>The default submit button.</summary>
    public string Send { get; init; } = "Send";

    /// <summary>Precedes a line that is waiting for the server.</summary>
    public string Sending { get; init; } = "Sending:";

    /// <summary>Precedes a line that the server has rejected.</summary>
    public string Rejected { get; init; } = "Not sent:";

    /// <summary>Precedes a line whose outcome is unknown, for example because its server has stopped.</summary>
    public string Unconfirmed { get; init; } = "Possibly not sent:";

    /// <summary>The button that sends a line again.</summary>
    public string Retry { get; init; } = "Retry";

    /// <summary>The button that deletes an unsent line.</summary>
    public string Discard { get; init; } = "Discard";

    /// <summary>Shown if the user submits a line while 50 are unsent. The line stays in the input.</summary>
    public string TooMany { get; init; } = "Too many messages have not been sent yet.";

    /// <summary>Shown if typed or pasted text exceeds the input's <c>maxlength</c>, which replaces <c>{0}</c>.</summary>
    public string TooLong { get; init; } = "The text was cut to the limit of {0} characters.";
}
