using System.Reflection;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Errors;

/// <summary>Carries an error code to a hub client in the name of the exception's type.</summary>
/// <remarks>
/// A failed hub call returns one string: "An unexpected error occurred invoking 'Join' on the server. {type name}: {message}". Clients of
/// 0.1 and 0.2 drop everything up to "HubException: ", so they get the message unchanged, and no text in a message can forge a code.
/// </remarks>
internal static class CodedHubExceptions
{
    /// <summary>Creates the nested exception type that is named after the code.</summary>
    public static HubException Create(PresenceErrorCode code, string message)
    {
        var type = typeof(CodedHubExceptions).GetNestedType($"{code}{nameof(HubException)}", BindingFlags.NonPublic);
        return type is null ? new InternalErrorHubException(message) : (HubException)Activator.CreateInstance(type, message)!;
    }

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
