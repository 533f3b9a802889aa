using System.Buffers;
using System.Collections.Frozen;
using System.IO.Pipelines;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.SignalR.Hubs.Protocols;

namespace PresenceTracker.SignalR.Hubs.Calls;

/// <summary>Tells a user's sends, which renew a cookie, from the pings, rejoins and retries that a hub client sends by itself.</summary>
internal static class UserSends
{
    // Twice the largest call that our clients make by themselves.
    private const int InspectedBytes = 64 * 1024;

    private static readonly FrozenSet<string> AutomaticMethods = PresenceMethods
        .ByName.Keys.Except([nameof(PresenceHub.SendToTopic)])
        .ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether the method publishes a message, or is the application's own.</summary>
    public static bool IsSend(string method) =>
        !AutomaticMethods.Contains(method) && !method.StartsWith(MethodAliasProtocol.Prefix, StringComparison.OrdinalIgnoreCase);

    /// <summary>Serves a request of an open connection. SignalR answers a POST before it parses the body, so this reads it first.</summary>
    public static Task ServeAsync(HttpContext context, RequestDelegate next) =>
        HttpMethods.IsPost(context.Request.Method) && context.Features.Get<RequestActivity>() is { } activity
            ? InspectAndServeAsync(context, activity, next)
            : next(context);

    private static async Task InspectAndServeAsync(HttpContext context, RequestActivity activity, RequestDelegate next)
    {
        var body = context.Request.Body;
        var reader = PipeReader.Create(body, new(leaveOpen: true));
        try
        {
            activity.HasSend = await PeekAsync(context, reader).ConfigureAwait(false);
            context.Request.Body = reader.AsStream();
            await next(context).ConfigureAwait(false);
        }
        finally
        {
            context.Request.Body = body;
            await reader.CompleteAsync().ConfigureAwait(false);
        }
    }

    private static async Task<bool> PeekAsync(HttpContext context, PipeReader reader)
    {
        try
        {
            var start = (await reader.ReadAtLeastAsync(InspectedBytes).ConfigureAwait(false)).Buffer;

            // A request does not name its connection's protocol.
            var protocols = context.RequestServices.GetRequiredService<IHubProtocolResolver>().AllProtocols;
            var hasSend = protocols.Any(protocol => HasSend(context, protocol, start));
            reader.AdvanceTo(start.Start);
            return hasSend;
        }
        catch (Exception broken) when (broken is IOException or OperationCanceledException)
        {
            // SignalR's own read fails too, and it handles that.
            return false;
        }
    }

    private static bool HasSend(HttpContext context, IHubProtocol protocol, ReadOnlySequence<byte> rest)
    {
        try
        {
            while (protocol.TryParseMessage(ref rest, UpdateBinder.Instance, out var message))
            {
                if (IsSend(context, protocol, message))
                    return true;
            }

            return rest.Length >= InspectedBytes;
        }
        catch (Exception unreadable) when (unreadable is not OutOfMemoryException)
        {
            // A handshake, or another protocol. Each serializer has its own exception types.
            return false;
        }
    }

    private static bool IsSend(HttpContext context, IHubProtocol protocol, HubMessage message)
    {
        return message switch
        {
            InvocationMessage { Arguments: [string topic, var meta] } => IsNewUpdate(topic, meta),
            HubMethodInvocationMessage call => IsSend(call.Target),
            InvocationBindingFailureMessage call => IsSend(call.Target),
            _ => message is StreamItemMessage,
        };

        // Components keep retrying a rejected update.
        bool IsNewUpdate(string topic, object? meta) =>
            context
                .RequestServices.GetRequiredService<RecentActivity>()
                .TryNoteUpdate(
                    context.Request.Query["id"],
                    topic,
                    protocol.GetMessageBytes(new InvocationMessage(nameof(PresenceHub.Update), [meta])).Span
                );
    }

    // Binds only the arguments of Update. Other calls fail to bind, which still reports their method.
    private sealed class UpdateBinder : IInvocationBinder
    {
        public static readonly UpdateBinder Instance = new();

        public IReadOnlyList<Type> GetParameterTypes(string methodName) =>
            methodName.Equals(nameof(PresenceHub.Update), StringComparison.OrdinalIgnoreCase) ? [typeof(string), typeof(object)] : [];

        public Type GetReturnType(string invocationId) => typeof(object);

        public Type GetStreamItemType(string streamId) => typeof(object);
    }
}
