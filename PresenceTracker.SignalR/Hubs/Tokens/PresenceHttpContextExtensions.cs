using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker;

/// <summary>Signs users out of presence.</summary>
public static class PresenceHttpContextExtensions
{
    /// <summary>
    /// Ends the connections, event streams and Blazor subscriptions of the request's sign-in on every node, with
    /// <see cref="PresenceErrorCode.Unauthenticated"/>. Call it where you call <c>SignOutAsync</c>. It does nothing for an anonymous user.
    /// </summary>
    /// <remarks>
    /// A sign-in is identified by the user ID and the last <c>sid</c> claim, and cannot reconnect for one minute. Without that claim, all
    /// devices of the user are disconnected, and cannot reconnect for five seconds. Unreachable nodes receive the request when they return.
    /// </remarks>
    /// <exception cref="LimitExceededException">The user ID is too long, or too many calls are waiting for other nodes.</exception>
    public static async Task SignOutOfPresenceAsync(this HttpContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        var (services, user) = (context.RequestServices, context.User);
        var tracker = services.GetRequiredService<Tracker>();
        List<string?> userIds = [services.GetRequiredService<IOptions<PresenceHubOptions>>().Value.UserIdOf(user)];

        // The application's own provider can give hub connections another ID.
        if (user.Identities.Any(identity => identity.IsAuthenticated) && services.GetService<IUserIdProvider>() is not null)
            userIds.Add(await HubTokenValidator.UserIdOfAsync(context).ConfigureAwait(false));

        await Task.WhenAll(userIds.OfType<string>().Distinct().Select(userId => tracker.SignOutAsync(userId, SignOuts.SignInIdOf(user))))
            .ConfigureAwait(false);
    }
}
