namespace PresenceTracker.SignalR.Http.Input;

/// <summary>The size limit of a request body, with the names that its error reports.</summary>
internal readonly record struct BodyLimit(string Name, int BytesMax, string Option)
{
    public LimitExceededException Exceeded(string? size = null) =>
        new(Name, size ?? $"more than {BytesMax} bytes", $"at most {BytesMax} bytes", Option) { Code = PresenceErrorCode.TooLarge };
}
