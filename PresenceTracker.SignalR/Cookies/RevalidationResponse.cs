using Microsoft.AspNetCore.Http.Features;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>Marks the request of a <see cref="RevocableCookie"/>, and is its response, which no browser receives.</summary>
internal sealed class RevalidationResponse : HttpResponseFeature
{
    private readonly Stack<(Func<object, Task> Callback, object State)> _onStarting = [];

    /// <summary>Whether the application has tried to sign the user out, which is not carried out.</summary>
    public bool HasSignedOut { get; set; }

    public static RevalidationResponse? Of(HttpContext context) => context.Features.Get<RevalidationResponse>();

    public override void OnStarting(Func<object, Task> callback, object state) => _onStarting.Push((callback, state));

    /// <summary>Runs the callbacks as a server does, newest first.</summary>
    public async Task StartAsync()
    {
        while (_onStarting.TryPop(out var next))
            await next.Callback(next.State).ConfigureAwait(false);
    }
}
