using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.SignalR.Connections;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Allows a read only while this node is in sync with the others. Before that, or after the node has stopped, a response would look
/// complete, and a client that trusted it would report false leaves or stop reporting changes. A draining node still responds. After
/// the drain, callers should go to another node.
/// </summary>
internal sealed class ReadyFilter : IEndpointFilter
{
    public ValueTask<object?> InvokeAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        var http = context.HttpContext;
        var isStopping = http.RequestServices.GetRequiredService<ConnectionGate>().IsClosed;
        return !isStopping && http.RequestServices.GetRequiredService<Tracker>().IsInSync
            ? next(context)
            : ValueTask.FromResult<object?>(Refusal.NotReady.ToProblem(http.Response));
    }
}
