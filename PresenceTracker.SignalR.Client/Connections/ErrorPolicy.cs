using System.Net.WebSockets;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>How the client recovers from a rejected call.</summary>
internal enum Recovery
{
    /// <summary>Retry with backoff.</summary>
    Backoff,

    /// <summary>Request a new token. Also retry with backoff, because an authorizer can grant access without one.</summary>
    NewCredentials,

    /// <summary>Do not retry until the request, the token or the connection changes.</summary>
    None,
}

/// <summary>Classifies error codes for all subscriptions. The JavaScript client has the same table.</summary>
internal static class ErrorPolicy
{
    public static Recovery RecoveryFrom(HubException error) =>
        error.GetErrorCode() switch
        {
            // A rejection by the application's own hub method or filter has no code.
            PresenceErrorCodes.Unauthenticated or PresenceErrorCodes.TokenExpired or PresenceErrorCodes.Forbidden or null =>
                Recovery.NewCredentials,
            PresenceErrorCodes.InvalidRequest
            or PresenceErrorCodes.InvalidMeta
            or PresenceErrorCodes.InvalidPayload
            or PresenceErrorCodes.TooLarge
            or PresenceErrorCodes.ReservedName
            or PresenceErrorCodes.AlreadyJoined
            or PresenceErrorCodes.Replaced => Recovery.None,
            _ => Recovery.Backoff,
        };

    /// <summary>Whether the client must stay disconnected. If it reconnected, two logins would keep replacing each other.</summary>
    public static bool StopsClient(HubException closing) => closing.GetErrorCode() == PresenceErrorCodes.Replaced;

    /// <summary>Whether a connection attempt was rejected with HTTP 503. For a WebSocket, only the message has the status.</summary>
    public static bool IsNotAdmitted(Exception error) => Regex.IsMatch(error.Message, @"[ ']503\b");

    /// <summary>Whether a request was rejected with HTTP 401. SignalR wraps the errors of the transports that it has tried.</summary>
    public static bool IsUnauthorized(Exception? error) =>
        error is HttpRequestException or WebSocketException
            ? Regex.IsMatch(error.Message, @"[ ']401\b")
            : error is not null && IsUnauthorized(error.InnerException);

    /// <summary>Whether only a new token can help.</summary>
    public static bool NeedsToken(string? code) => code is PresenceErrorCodes.Unauthenticated or PresenceErrorCodes.TokenExpired;

    /// <summary>Whether the server could not handle the request, as opposed to having decided against it.</summary>
    public static bool IsTransient(HubException error) =>
        RecoveryFrom(error) == Recovery.Backoff
        && error.GetErrorCode() is not (PresenceErrorCodes.Banned or PresenceErrorCodes.LimitExceeded);
}
