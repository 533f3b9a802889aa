namespace PresenceTracker.Errors;

/// <summary>
/// Thrown when a value is outside its allowed range, or too many calls are waiting. Nothing was changed, except that a call for many
/// presences may already have been applied on other shards or nodes.
/// </summary>
public sealed class LimitExceededException(string limit, string value, string allowed, string option) : PresenceException(limit)
{
    /// <summary>The <see cref="Option"/> of a limit that cannot be configured.</summary>
    internal const string CallLater = "none, call again later";

    /// <summary>What exceeded its limit, for example <c>topic</c> if a topic name is too long.</summary>
    public string Limit { get; } = limit;

    /// <summary>The rejected value, or its size or count.</summary>
    public string Value { get; } = value;

    /// <summary>The allowed range, for example <c>1 to 512 bytes</c>.</summary>
    public string Allowed { get; } = allowed;

    /// <summary>
    /// The name of the setting that configures the exceeded limit. If the limit is not configurable, this is the name of the parameter that
    /// received the value, or <c>none</c>.
    /// </summary>
    public string Option { get; } = option;

    /// <summary>Whether the same call can succeed if you retry it later, as with rate limits and full queues.</summary>
    public bool IsTemporary { get; init; }

    public override string Message =>
        Code switch
        {
            PresenceErrorCode.InvalidRequest => $"Invalid {Limit}: {Value}. Expected {Allowed} (option: {Option}).",
            PresenceErrorCode.RateLimited => $"Rate limit exceeded for {Limit}. Allowed: {Allowed} (option: {Option}).",
            _ => $"Limit exceeded for {Limit}: {Value}. Allowed: {Allowed} (option: {Option}).",
        };

    private protected override PresenceErrorCode DefaultCode =>
        IsTemporary ? PresenceErrorCode.Overloaded : PresenceErrorCode.InvalidRequest;
}

/// <summary>
/// Thrown when a presence's metadata (its meta) is not a JSON object, or has duplicate or reserved members. Nothing was changed.
/// </summary>
public sealed class InvalidMetaException(string value, string fault, string option)
    : PresenceException($"Invalid meta {value}: {fault.TrimEnd('.')}. Expected {Meta.Allowed} (option: {option}).")
{
    /// <summary>The first 100 characters of the rejected JSON, or the name of the type if the value could not be serialized.</summary>
    public string Value { get; } = value;

    /// <summary>The reason why the value was rejected.</summary>
    public string Fault { get; } = fault;

    /// <summary>The name of the method parameter that received the rejected value.</summary>
    public string Option { get; } = option;

    public override string Message =>
        PlainMessage ?? (IsNotAnObject(Fault) ? $$"""{{base.Message}} Pass an object, such as {"status":"away"}.""" : base.Message);

    /// <summary>Replaces the rules for JSON if the mistake is in the caller's C#.</summary>
    internal string? PlainMessage { get; init; }

    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.InvalidMeta;

    internal static bool IsNotAnObject(string fault) => fault.StartsWith(Meta.NotAnObject, StringComparison.Ordinal);
}

/// <summary>Thrown when the payload of a message is not a single JSON value. The message was not sent.</summary>
public sealed class InvalidPayloadException(string value, string fault, string option)
    : PresenceException($"Invalid message payload {value}: {fault.TrimEnd('.')}. Expected one JSON value in UTF-8 (option: {option}).")
{
    /// <summary>The first 100 characters of the rejected payload, or the name of the type if the value could not be serialized.</summary>
    public string Value { get; } = value;

    /// <summary>The reason why the value was rejected.</summary>
    public string Fault { get; } = fault;

    /// <summary>The name of the method parameter that received the rejected value.</summary>
    public string Option { get; } = option;

    public override string Message => PlainMessage ?? base.Message;

    /// <inheritdoc cref="InvalidMetaException.PlainMessage"/>
    internal string? PlainMessage { get; init; }

    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.InvalidPayload;
}
