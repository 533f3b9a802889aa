using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Errors;

/// <summary>Carries an error code to a hub client in the name of the exception's type.</summary>
/// <remarks>
/// A failed hub call returns one string: "An unexpected error occurred invoking 'Join' on the server. {type name}: {message}". The code
/// comes before the message, so no text in a message can forge one.
/// </remarks>
internal static class CodedHubExceptions
{
    public static HubException Create(PresenceErrorCode code, string message) =>
        code switch
        {
            PresenceErrorCode.InvalidRequest => new InvalidRequestHubException(message),
            PresenceErrorCode.InvalidMeta => new InvalidMetaHubException(message),
            PresenceErrorCode.InvalidPayload => new InvalidPayloadHubException(message),
            PresenceErrorCode.LimitExceeded => new LimitExceededHubException(message),
            PresenceErrorCode.TooLarge => new TooLargeHubException(message),
            PresenceErrorCode.Unauthenticated => new UnauthenticatedHubException(message),
            PresenceErrorCode.TokenExpired => new TokenExpiredHubException(message),
            PresenceErrorCode.Forbidden => new ForbiddenHubException(message),
            PresenceErrorCode.Banned => new BannedHubException(message),
            PresenceErrorCode.ReservedName => new ReservedNameHubException(message),
            PresenceErrorCode.Disconnected => new DisconnectedHubException(message),
            PresenceErrorCode.NotFound => new NotFoundHubException(message),
            PresenceErrorCode.NotJoined => new NotJoinedHubException(message),
            PresenceErrorCode.AlreadyJoined => new AlreadyJoinedHubException(message),
            PresenceErrorCode.RateLimited => new RateLimitedHubException(message),
            PresenceErrorCode.SlowConsumer => new SlowConsumerHubException(message),
            PresenceErrorCode.Overloaded => new OverloadedHubException(message),
            PresenceErrorCode.Unavailable => new UnavailableHubException(message),
            PresenceErrorCode.Timeout => new TimeoutHubException(message),
            PresenceErrorCode.Replaced => new ReplacedHubException(message),
            PresenceErrorCode.Superseded => new SupersededHubException(message),
            _ => new InternalErrorHubException(message),
        };

    /// <summary>An application's own <see cref="HubException"/> counts as a denial.</summary>
    public static PresenceErrorCode CodeOf(Exception failure) =>
        Enum.TryParse(failure.GetType().Name.Replace(nameof(HubException), ""), out PresenceErrorCode code)
            ? code
            : PresenceErrorCode.Forbidden;

    private sealed class InvalidRequestHubException(string message) : HubException(message);

    private sealed class InvalidMetaHubException(string message) : HubException(message);

    private sealed class InvalidPayloadHubException(string message) : HubException(message);

    private sealed class LimitExceededHubException(string message) : HubException(message);

    private sealed class TooLargeHubException(string message) : HubException(message);

    private sealed class UnauthenticatedHubException(string message) : HubException(message);

    private sealed class TokenExpiredHubException(string message) : HubException(message);

    private sealed class ForbiddenHubException(string message) : HubException(message);

    private sealed class BannedHubException(string message) : HubException(message);

    private sealed class ReservedNameHubException(string message) : HubException(message);

    private sealed class DisconnectedHubException(string message) : HubException(message);

    private sealed class NotFoundHubException(string message) : HubException(message);

    private sealed class NotJoinedHubException(string message) : HubException(message);

    private sealed class AlreadyJoinedHubException(string message) : HubException(message);

    private sealed class RateLimitedHubException(string message) : HubException(message);

    private sealed class SlowConsumerHubException(string message) : HubException(message);

    private sealed class OverloadedHubException(string message) : HubException(message);

    private sealed class UnavailableHubException(string message) : HubException(message);

    private sealed class TimeoutHubException(string message) : HubException(message);

    private sealed class ReplacedHubException(string message) : HubException(message);

    private sealed class SupersededHubException(string message) : HubException(message);

    private sealed class InternalErrorHubException(string message) : HubException(message);
}
