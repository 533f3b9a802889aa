using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Tokens;

namespace PresenceTracker;

/// <summary>Signs users out of presence.</summary>
public static class PresenceHttpContextExtensions
{
    /// <summary>
    /// Ends the access of the request's token on every node, with <see cref="PresenceErrorCode.Unauthenticated"/>. It does nothing for an
    /// anonymous user. With cookie authentication you do not need it, because <c>SignOutAsync</c> ends the cookie's access.
    /// </summary>
    /// <remarks>
    /// The tokens that have the same user ID and the same last <c>sid</c> claim cannot reconnect for one minute. Without that claim, all
    /// such tokens of the user cannot reconnect for five seconds. Unreachable nodes receive the request when they return.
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

        string[] names = [.. userIds.OfType<string>().Distinct()];
        foreach (var name in names)
            tracker.Settings.CheckKey(name);

        if (CookieSignIn.Of(context) is { } cookie)
            await services.GetRequiredService<SignOuts>().EndAsync(cookie.Id).ConfigureAwait(false);
        await Task.WhenAll(names.Select(name => tracker.SignOutAsync(name, SignOuts.SignInIdOf(user)))).ConfigureAwait(false);
    }
}
