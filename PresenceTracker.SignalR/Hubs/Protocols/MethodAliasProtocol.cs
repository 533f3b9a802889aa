using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Hubs.Calls;

namespace PresenceTracker.SignalR.Hubs.Protocols;

/// <summary>
/// SignalR knows the newer methods of <see cref="PresenceHub"/> by aliases, because it rejects a hub that has two methods of one name. This
/// lets clients call them by their plain names, unless the hub has its own method of that name.
/// </summary>
/// <param name="aliased">The result of <see cref="AliasedNamesOf"/>.</param>
internal sealed class MethodAliasProtocol(IHubProtocol inner, IReadOnlySet<string> aliased) : HubProtocolDecorator(inner)
{
    /// <summary>The name of a C# method cannot start with this.</summary>
    public const string Prefix = "presence.";

    public static bool HasAlias(MethodInfo method) => HubRoutes.IsPresenceMethod(method) && NameOf(method) == Prefix + method.Name;

    /// <summary>The plain names that lead to an aliased method of the hub.</summary>
    public static IReadOnlySet<string> AliasedNamesOf(Type hubType)
    {
        var methods = hubType.GetMethods(BindingFlags.Public | BindingFlags.Instance);
        var names = methods.Where(HasAlias).Select(method => method.Name).ToHashSet(StringComparer.OrdinalIgnoreCase);
        names.ExceptWith(methods.Select(NameOf));
        return names;
    }

    /// <summary>Reads the argument of <c>RenewPresenceToken</c>.</summary>
    public static string? TokenOf(object? argument) => argument is RedactedToken token ? token.Value : (string?)argument;

    public override bool TryParseMessage(
        ref ReadOnlySequence<byte> input,
        IInvocationBinder binder,
        [NotNullWhen(true)] out HubMessage? message
    )
    {
        if (!Inner.TryParseMessage(ref input, new AliasBinder(binder, aliased), out message))
            return false;

        if (message is InvocationMessage call && aliased.Contains(call.Target))
        {
            if (call.Target.Equals(nameof(PresenceHub.RenewPresenceToken), StringComparison.OrdinalIgnoreCase))
                call.Arguments[0] = new RedactedToken((string?)call.Arguments[0]);
            message = new InvocationMessage(call.InvocationId, Prefix + call.Target, call.Arguments, call.StreamIds)
            {
                Headers = call.Headers,
            };
        }

        return true;
    }

    private static string NameOf(MethodInfo method) => method.GetCustomAttribute<HubMethodNameAttribute>()?.Name ?? method.Name;

    // Our clients recognize a rejection by the name that they called, which is the first quoted text in SignalR's errors.
    protected override HubMessage BeforeWrite(HubMessage message) =>
        message is CompletionMessage { Error: { } error } failed
        && error.Split('\'', 3) is [var before, var name, var after]
        && name.StartsWith(Prefix, StringComparison.Ordinal)
        && aliased.Contains(name[Prefix.Length..])
            ? CompletionMessage.WithError(failed.InvocationId!, $"{before}'{name[Prefix.Length..]}'{after}")
            : message;

    /// <summary>SignalR logs the arguments of every call at the Debug level.</summary>
    private sealed record RedactedToken(string? Value)
    {
        public override string ToString() => "[redacted]";
    }

    private sealed class AliasBinder(IInvocationBinder inner, IReadOnlySet<string> aliased) : IInvocationBinder
    {
        public IReadOnlyList<Type> GetParameterTypes(string methodName) =>
            inner.GetParameterTypes(aliased.Contains(methodName) ? Prefix + methodName : methodName);

        public Type GetReturnType(string invocationId) => inner.GetReturnType(invocationId);

        public Type GetStreamItemType(string streamId) => inner.GetStreamItemType(streamId);

        public string? GetTarget(ReadOnlySpan<byte> utf8Bytes) => inner.GetTarget(utf8Bytes);
    }
}
