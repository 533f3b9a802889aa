using System.Buffers;
using System.Collections.Frozen;
using System.IO.Pipelines;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>Tells a user's sends, which renew a cookie, from the pings, rejoins and retries that a hub client sends by itself.</summary>
/// <param name="automaticMethods">The hub methods that clients call by themselves.</param>
/// <param name="updateMethod">Takes a topic and a meta. In a POST, it counts as a send if the meta is new.</param>
internal sealed class UserSends(IEnumerable<string> automaticMethods, string updateMethod)
{
    // Twice the largest call that our clients make by themselves.
    private const int InspectedBytes = 64 * 1024;

    private readonly FrozenSet<string> _automaticMethods = automaticMethods.ToFrozenSet(StringComparer.OrdinalIgnoreCase);
    private readonly UpdateBinder _binder = new(updateMethod);

    /// <summary>Whether the method publishes a message, or is the application's own.</summary>
    public bool IsSend(string method) => !_automaticMethods.Contains(method);

    /// <summary>Serves a request of an open connection. SignalR answers a POST before it parses the body, so this reads it first.</summary>
    public Task ServeAsync(HttpContext context, RequestDelegate next) =>
        HttpMethods.IsPost(context.Request.Method) && context.Features.Get<RequestActivity>() is { } activity
            ? InspectAndServeAsync(context, activity, next)
            : next(context);

    private async Task InspectAndServeAsync(HttpContext context, RequestActivity activity, RequestDelegate next)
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

    private async Task<bool> PeekAsync(HttpContext context, PipeReader reader)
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

    private bool HasSend(HttpContext context, IHubProtocol protocol, ReadOnlySequence<byte> rest)
    {
        try
        {
            while (protocol.TryParseMessage(ref rest, _binder, out var message))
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

    private bool IsSend(HttpContext context, IHubProtocol protocol, HubMessage message)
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
                    protocol.GetMessageBytes(new InvocationMessage(_binder.Method, [meta])).Span
                );
    }

    // Binds only the arguments of Update. Other calls fail to bind, which still reports their method.
    private sealed class UpdateBinder(string method) : IInvocationBinder
    {
        public string Method => method;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) =>
            methodName.Equals(Method, StringComparison.OrdinalIgnoreCase) ? [typeof(string), typeof(object)] : [];

        public Type GetReturnType(string invocationId) => typeof(object);

        public Type GetStreamItemType(string streamId) => typeof(object);
    }
}
