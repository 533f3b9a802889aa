using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Tokens;

namespace PresenceTracker;

/// <summary>Applies presence's access rules to your own routes, and signs users out of presence.</summary>
public static class PresenceHttpContextExtensions
{
    /// <summary>
    /// Returns whether the request's user may read the topic's presences and messages on the built-in hub. The named topics, the
    /// authorizer, bans and sign-outs all apply. Use it to guard data that belongs to a topic, such as a chat history.
    /// </summary>
    /// <remarks>On a node that is starting, it waits until the bans are loaded. Exceptions of the authorizer pass through.</remarks>
    /// <exception cref="PresenceRefusedException">The node cannot load the bans, or has not reached its peers.</exception>
    /// <exception cref="TimeoutException">The authorizer took more than 30 seconds.</exception>
    public static async Task<bool> MayReadPresenceTopicAsync(this HttpContext context, string topic)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(topic);
        var services = context.RequestServices;
        var tracker = services.GetRequiredService<Tracker>();
        var aborted = context.RequestAborted;
        (await Bans.WaitUntilLoadedAsync(tracker, mayActFirst: false, aborted).ConfigureAwait(false))?.Throw();
        if (Credentials.Check(context, out var credentials) is not null)
            return false;

        var userId = await UserIdOnHubsAsync(context).ConfigureAwait(false);
        var caller = new PresenceCaller(context.Connection.Id, userId, context.User);
        var requester = new Requester(caller, credentials.HasApiKey, userId is null ? [] : [userId]);
        try
        {
            tracker.Settings.CheckTopic(topic);
            return await services.GetRequiredService<AccessPolicy>().CheckListAsync(requester, topic, aborted).ConfigureAwait(false)
                is null;
        }
        catch (Exception rejected) when (rejected is PresenceRefusedException or LimitExceededException)
        {
            return false;
        }
    }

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

    private static async Task<string?> UserIdOnHubsAsync(HttpContext context) =>
        context.RequestServices.GetService<IUserIdProvider>() is null
            ? context.RequestServices.GetRequiredService<IOptions<PresenceHubOptions>>().Value.UserIdOf(context.User)
            : await HubTokenValidator.UserIdOfAsync(context).ConfigureAwait(false);
}
