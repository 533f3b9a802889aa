using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Hubs.Protocols;

/// <summary>Wraps the token of <c>RenewPresenceToken</c>, because SignalR logs the arguments of every call at the Debug level.</summary>
internal sealed class TokenRedactingProtocol(IHubProtocol inner) : HubProtocolDecorator(inner)
{
    /// <summary>Reads the argument of <c>RenewPresenceToken</c>.</summary>
    public static string? TokenOf(object? argument) => argument is RedactedToken token ? token.Value : (string?)argument;

    public override bool TryParseMessage(
        ref ReadOnlySequence<byte> input,
        IInvocationBinder binder,
        [NotNullWhen(true)] out HubMessage? message
    )
    {
        if (!Inner.TryParseMessage(ref input, binder, out message))
            return false;

        if (
            message is HubMethodInvocationMessage { Arguments: [string token] } call
            && call.Target.Equals(nameof(PresenceHub.RenewPresenceToken), StringComparison.OrdinalIgnoreCase)
        )
            call.Arguments[0] = new RedactedToken(token);
        return true;
    }

    private sealed record RedactedToken(string Value)
    {
        public override string ToString() => "[redacted]";
    }
}
