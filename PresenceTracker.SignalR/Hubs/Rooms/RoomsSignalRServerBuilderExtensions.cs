using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Rooms;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Keeps the members of the rooms in an application's own hub.</summary>
public static class RoomsSignalRServerBuilderExtensions
{
    /// <summary>
    /// Adds <see cref="HubRooms{TMeta}"/>, through which the methods of <typeparamref name="THub"/> enter and leave rooms. Its clients
    /// receive only the events that your callback sends. Works with any backplane, or none. Also calls <c>AddPresence()</c>.
    /// </summary>
    /// <remarks>An invalid topic prefix throws <see cref="OptionsValidationException"/> at startup.</remarks>
    /// <typeparam name="THub">The hub whose connections enter the rooms.</typeparam>
    /// <typeparam name="TMeta">What a room stores for each member, such as a name.</typeparam>
    /// <exception cref="InvalidOperationException">
    /// The hub already has rooms with another meta type, or another hub has rooms with the same one.
    /// </exception>
    public static ISignalRServerBuilder AddPresenceRooms<THub, TMeta>(
        this ISignalRServerBuilder builder,
        Action<HubRoomOptions<TMeta>>? configure = null
    )
        where THub : Hub
    {
        var (hub, call) = (new RoomHub(typeof(THub), typeof(TMeta)), $"AddPresenceRooms<{typeof(THub).Name}, {typeof(TMeta).Name}>");
        var options = builder.Services.AddOptions<HubRoomOptions<TMeta>>().Configure(options => configure?.Invoke(options));
        if (RoomHub.AllIn(builder.Services).FirstOrDefault(other => other.Hub == hub.Hub || other.Meta == hub.Meta) is { } earlier)
        {
            if ((earlier.Hub, earlier.Meta) == (hub.Hub, hub.Meta))
                return builder;

            throw new InvalidOperationException(
                earlier.Hub == hub.Hub
                    ? $"{call} failed, because the hub already has rooms with the meta type {earlier.Meta.Name}. Rooms of the same name "
                        + "would share a SignalR group. Use a second hub, or one meta type with room names such as 'chat:1' and 'game:1'."
                    : $"{call} uses the same meta type as the rooms of {earlier.Hub.Name}. Give each hub a meta type of its own."
            );
        }

        options
            .Validate(rooms => !string.IsNullOrEmpty(rooms.TopicPrefix), $"The TopicPrefix of {call} is empty. Use one such as 'room:'.")
            .Validate<IEnumerable<RoomHub>>(
                (rooms, all) => string.IsNullOrEmpty(rooms.TopicPrefix) || hub.TryClaim(rooms.TopicPrefix, all),
                $"The TopicPrefix of {call} overlaps with that of another hub. Give each hub its own, such as 'chat:' and 'game:'."
            )
            .ValidateOnStart();
        builder.Services.AddSingleton(hub).AddSingleton<IMetaRule>(hub).AddSingleton(Create<THub, TMeta>);
        builder.Services.AddSingleton(services => new GuardedTopics(
            services.GetRequiredService<IOptions<HubRoomOptions<TMeta>>>().Value.TopicPrefix,
            IsPrefix: true
        ));
        return builder.AddPresence();
    }

    private static HubRooms<TMeta> Create<THub, TMeta>(IServiceProvider services)
        where THub : Hub =>
        new(
            services.GetRequiredService<HubPresence>(),
            new RoomDirectory<TMeta>(
                typeof(THub),
                services.GetRequiredService<IHubContext<THub>>().Groups,
                services.GetRequiredService<IOptions<HubRoomOptions<TMeta>>>().Value,
                services.GetRequiredService<TopicFeeds>(),
                services,
                services.GetRequiredService<ILogger<HubRooms<TMeta>>>()
            )
        );
}
