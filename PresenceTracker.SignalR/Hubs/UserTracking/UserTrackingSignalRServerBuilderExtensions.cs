using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Options;
using PresenceTracker;
using PresenceTracker.SignalR.Hubs.UserTracking;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Tracks the users of an application's own hub.</summary>
public static class UserTrackingSignalRServerBuilderExtensions
{
    /// <summary>
    /// Tracks every authenticated connection of <typeparamref name="THub"/> under its user id, in the topic <c>online</c>. The hub needs no
    /// changes, and its clients receive only the events that you configure. Also calls <c>AddPresence()</c>.
    /// </summary>
    /// <remarks>
    /// <para>The user id is SignalR's <see cref="HubCallerContext.UserIdentifier"/>. A connection is listed when the hub's
    /// <see cref="Hub.OnConnectedAsync"/> has succeeded, and until its sign-in ends. An anonymous connection is not listed, and receives
    /// the events only if it may read the topic.</para>
    /// <para>A user who is banned from all topics cannot connect. A connection that a topic ban, the authorizer or a limit rejects stays
    /// open, but is not listed and receives no events. A temporary failure, such as an authorizer that throws, is retried.</para>
    /// <para>An invalid topic throws <see cref="OptionsValidationException"/> at startup.</para>
    /// </remarks>
    public static ISignalRServerBuilder AddPresence<THub>(this ISignalRServerBuilder builder, Action<UserTrackingOptions>? configure = null)
        where THub : Hub
    {
        builder
            .Services.AddOptions<UserTrackingOptions>(UserTrackingFilter<THub>.OptionsName)
            .Configure(options => configure?.Invoke(options))
            .Validate(
                options => options.Topic is not (null or "" or Tracker.BansTopic or Tracker.HandlersTopic),
                $"The Topic of AddPresence<{typeof(THub).Name}> is empty or reserved. Use a name such as 'online'."
            )
            .ValidateOnStart();
        if (builder.Services.Any(service => service.ServiceType == typeof(UserTrackingFilter<THub>)))
            return builder;

        // A global filter, because another call of AddHubOptions<THub> would reset the options that the application has set for the hub.
        builder
            .Services.AddSingleton<UserTrackingFilter<THub>>()
            .Configure<HubOptions>(hubs => hubs.AddFilter<UserTrackingFilter<THub>>());
        builder.Services.AddSingleton(services =>
        {
            var options = services.GetRequiredService<IOptionsMonitor<UserTrackingOptions>>().Get(UserTrackingFilter<THub>.OptionsName);
            return new GuardedTopics(options.TopicSelector is null ? options.Topic : null, IsPrefix: false);
        });
        return builder.AddPresence();
    }
}
