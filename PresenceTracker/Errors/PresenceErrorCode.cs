namespace PresenceTracker;

/// <summary>Identifies why a request failed. Use it instead of the message, which can change between releases.</summary>
/// <remarks>
/// Clients receive the member's name, for example <c>"Banned"</c>. Names and values never change, but a later release can add members.
/// </remarks>
public enum PresenceErrorCode
{
    /// <summary>The request is malformed or an argument is invalid. HTTP 400.</summary>
    InvalidRequest = 1,

    /// <summary>The meta is not a valid JSON object, or has duplicate or reserved members. HTTP 400.</summary>
    InvalidMeta = 2,

    /// <summary>The payload of a message is not a single JSON value. HTTP 400.</summary>
    InvalidPayload = 3,

    /// <summary>A limit on the number of topics, keys or connections is reached. HTTP 400.</summary>
    LimitExceeded = 4,

    /// <summary>A meta, message, frame or request exceeds its size limit. HTTP 413.</summary>
    TooLarge = 5,

    /// <summary>The caller has no valid credentials. Retry with a token or the API key. HTTP 401.</summary>
    Unauthenticated = 6,

    /// <summary>The caller's token has expired. Retry with a new one. HTTP 401.</summary>
    TokenExpired = 7,

    /// <summary>The caller is not authorized to do this. HTTP 403.</summary>
    Forbidden = 8,

    /// <summary>The user is banned from the topic, or from all topics. HTTP 403.</summary>
    Banned = 9,

    /// <summary>The topic or key is reserved for the tracker's own use. HTTP 403.</summary>
    ReservedName = 10,

    /// <summary>A moderator or an operator closed the connection or the subscription. HTTP 403.</summary>
    Disconnected = 11,

    /// <summary>The presence, route or long-polling session does not exist. HTTP 404.</summary>
    NotFound = 12,

    /// <summary>The connection has not joined the topic, or only watches it. HTTP 409.</summary>
    NotJoined = 13,

    /// <summary>The connection has already joined the topic under a different key. HTTP 409.</summary>
    AlreadyJoined = 14,

    /// <summary>The caller exceeded a rate limit. Retry later. HTTP 429.</summary>
    RateLimited = 15,

    /// <summary>The client did not read fast enough, so the server ended the connection or the subscription. HTTP 503.</summary>
    SlowConsumer = 16,

    /// <summary>The node is at capacity. Retry later. HTTP 503.</summary>
    Overloaded = 17,

    /// <summary>The node is starting or stopping, or a shard is down. Retry later or on another node. HTTP 503.</summary>
    Unavailable = 18,

    /// <summary>Another node did not respond in time. The request may have taken effect, and is safe to repeat. HTTP 503.</summary>
    Timeout = 19,

    /// <summary>The server or the application's code failed unexpectedly. The server's log has the details. HTTP 500.</summary>
    InternalError = 20,

    /// <summary>A newer login of the same user has ended this session. Connect again only if the user asks for it. HTTP 409.</summary>
    Replaced = 21,

    /// <summary>A later connection with the same client ID has taken over. Use that one, or connect again. HTTP 409.</summary>
    Superseded = 22,
}
