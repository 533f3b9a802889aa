using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client;

/// <summary>Reads the error code of a <see cref="HubException"/>.</summary>
public static class HubExceptionExtensions
{
    // In Exception.Data rather than a derived type, so that programs that test for exactly HubException keep working.
    private const string CodeKey = "PresenceTracker.ErrorCode";

    // SignalR reports a failed call as "An unexpected error occurred invoking 'Join' on the server. {type name}: {message}".
    // The server puts the code in the type name, for example BannedHubException.
    private static readonly Regex ErrorPattern = new(@"(\w*)HubException: (.*)", RegexOptions.Singleline | RegexOptions.CultureInvariant);

    /// <summary>Returns the stable error code. Compare it with <see cref="PresenceErrorCodes"/> instead of reading the message.</summary>
    /// <param name="exception">Thrown or reported by this client, or thrown by your own call to the hub.</param>
    /// <returns>The code. It can be null if your own hub method or filter threw the exception.</returns>
    public static string? GetErrorCode(this HubException exception) =>
        exception.HasExplicitCode() ? exception.Data[CodeKey] as string : Parse(exception.Message).Code;

    /// <summary>Returns the code of an error that this client has reported. HTTP 401 has the code <c>Unauthenticated</c>.</summary>
    /// <returns>Null for an error without a code, such as a network failure.</returns>
    public static string? GetErrorCode(this Exception exception) =>
        exception is HubException rejection ? rejection.GetErrorCode() : exception.Data[CodeKey] as string;

    internal static TException WithCode<TException>(this TException exception, string? code)
        where TException : Exception
    {
        exception.Data[CodeKey] = code;
        return exception;
    }

    /// <summary>Returns an exception that has only the server's own message, and its code.</summary>
    internal static HubException Unwrap(this HubException failed)
    {
        var (code, message) = Parse(failed.Message);
        return new HubException(message, failed).WithCode(code);
    }

    /// <summary>Whether the code was set with <see cref="WithCode"/>, instead of being part of SignalR's message.</summary>
    internal static bool HasExplicitCode(this HubException exception) => exception.Data.Contains(CodeKey);

    /// <summary>Converts the <c>{code, reason}</c> of a server event.</summary>
    internal static HubException FromNotice(JsonElement notice) =>
        new HubException(notice.GetProperty("reason").GetString()).WithCode(notice.GetProperty("code").GetString());

    /// <summary>Whether the hub has no such method. This error comes from SignalR, which sends no code.</summary>
    internal static bool IsMissingMethod(this HubException failed) =>
        failed.Message.EndsWith("Method does not exist.", StringComparison.Ordinal);

    private static (string? Code, string Message) Parse(string text)
    {
        var thrown = ErrorPattern.Match(text);
        var message = thrown.Success ? thrown.Groups[2].Value : text;
        var code =
            thrown.Groups[1].Length > 0 ? thrown.Groups[1].Value
            : text.StartsWith("Failed to invoke", StringComparison.Ordinal) ? PresenceErrorCodes.InvalidRequest
            : message.StartsWith("An unexpected error occurred", StringComparison.Ordinal) ? PresenceErrorCodes.InternalError
            : null;
        return (code, message);
    }
}
