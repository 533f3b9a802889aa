namespace PresenceTracker.SignalR.Client;

/// <summary>The values that <c>GetErrorCode</c> returns. A newer server can send other codes.</summary>
public static class PresenceErrorCodes
{
    /// <summary>The request is malformed or an argument is invalid.</summary>
    public const string InvalidRequest = nameof(InvalidRequest);

    /// <summary>The meta is not a valid JSON object, or has duplicate or reserved members.</summary>
    public const string InvalidMeta = nameof(InvalidMeta);

    /// <summary>The payload of a message is not a single JSON value.</summary>
    public const string InvalidPayload = nameof(InvalidPayload);

    /// <summary>A limit on the number of topics, keys or connections is reached.</summary>
    public const string LimitExceeded = nameof(LimitExceeded);

    /// <summary>A meta, message, frame or request exceeds its size limit.</summary>
    public const string TooLarge = nameof(TooLarge);

    /// <summary>The caller has no valid credentials. Retry with a token or the API key.</summary>
    public const string Unauthenticated = nameof(Unauthenticated);

    /// <summary>The caller's token has expired. Retry with a new one.</summary>
    public const string TokenExpired = nameof(TokenExpired);

    /// <summary>The caller is not authorized to do this.</summary>
    public const string Forbidden = nameof(Forbidden);

    /// <summary>The user is banned from the topic, or from all topics.</summary>
    public const string Banned = nameof(Banned);

    /// <summary>The topic or key is reserved for the tracker's own use.</summary>
    public const string ReservedName = nameof(ReservedName);

    /// <summary>A moderator or an operator closed the connection or the subscription.</summary>
    public const string Disconnected = nameof(Disconnected);

    /// <summary>The presence, route or long-polling session does not exist.</summary>
    public const string NotFound = nameof(NotFound);

    /// <summary>The connection has not joined the topic, or only watches it.</summary>
    public const string NotJoined = nameof(NotJoined);

    /// <summary>The connection has already joined the topic under a different key.</summary>
    public const string AlreadyJoined = nameof(AlreadyJoined);

    /// <summary>The caller exceeded a rate limit. Retry later.</summary>
    public const string RateLimited = nameof(RateLimited);

    /// <summary>The client did not read fast enough, so the server ended the connection or the subscription.</summary>
    public const string SlowConsumer = nameof(SlowConsumer);

    /// <summary>The node is at capacity. Retry later.</summary>
    public const string Overloaded = nameof(Overloaded);

    /// <summary>
    /// The server is starting or stopping, or one of its shards (which each handle a subset of the topics) is down. Retry later or on
    /// another server.
    /// </summary>
    public const string Unavailable = nameof(Unavailable);

    /// <summary>Another node did not respond in time. The request may have taken effect, and is safe to repeat.</summary>
    public const string Timeout = nameof(Timeout);

    /// <summary>The server or the application's code failed unexpectedly. The server's log has the details.</summary>
    public const string InternalError = nameof(InternalError);

    /// <summary>A newer login of the same user has ended this session. Connect again only if the user asks for it.</summary>
    public const string Replaced = nameof(Replaced);

    /// <summary>A later connection of the same client has taken over. The client reconnects.</summary>
    public const string Superseded = nameof(Superseded);
}
