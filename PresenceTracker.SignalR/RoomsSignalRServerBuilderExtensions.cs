using System.Collections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Rooms;
using PresenceTracker.SignalR.Hubs.UserTracking;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Keeps the members of the rooms in an application's own hub.</summary>
public static class RoomsSignalRServerBuilderExtensions
{
    /// <summary>
    /// Adds <see cref="HubRooms{TMeta}"/>, through which the methods of <typeparamref name="THub"/> enter and leave rooms. Its clients
    /// receive only the events that your callback sends. Unless you add another backplane, this hub uses ours, so that messages to a room's
    /// group reach all servers. Also calls <c>AddPresence()</c>.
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
        if (TryAdd<THub, TMeta, HubRoomOptions<TMeta>>(builder, configure) is not null)
        {
            builder.Services.AddSingleton(services =>
            {
                var kind = services.GetRequiredService<IOptions<HubRoomOptions<TMeta>>>().Value.ToKind();
                var registry = CreateRegistry<THub, TMeta>(services, kind, CreateLog<THub, TMeta>(services));
                return new HubRooms<TMeta>(services.GetRequiredService<HubPresence>(), registry);
            });
        }

        return builder;
    }

    /// <summary>
    /// Like the overload without <typeparamref name="TState"/>, but adds <see cref="HubRooms{TMeta, TState}"/>, whose rooms have a state.
    /// </summary>
    /// <remarks>An invalid option throws <see cref="OptionsValidationException"/> at startup.</remarks>
    /// <typeparam name="THub">The hub whose connections enter the rooms.</typeparam>
    /// <typeparam name="TMeta">What a room stores for each member, such as a name.</typeparam>
    /// <typeparam name="TState">What a room stores about itself: a class or record with a fixed set of properties.</typeparam>
    /// <exception cref="InvalidOperationException">
    /// The hub already has rooms with other types, or another hub has rooms with the same meta type.
    /// </exception>
    public static ISignalRServerBuilder AddPresenceRooms<THub, TMeta, TState>(
        this ISignalRServerBuilder builder,
        Action<HubRoomOptions<TMeta, TState>>? configure = null
    )
        where THub : Hub
        where TState : class
    {
        if (TryAdd<THub, TMeta, HubRoomOptions<TMeta, TState>>(builder, configure) is not { } options)
            return builder;

        // A release keeps the properties that it does not know, so a state needs a fixed set of them.
        options
            .Validate(
                _ => !typeof(TState).IsAssignableTo(typeof(IEnumerable)),
                $"The state of a room cannot be a {typeof(TState).Name}. Use a class or record, with the collection as a property."
            )
            .Validate(
                rooms => rooms.IdleTimeout >= RoomValue.IdleTimeoutMin && rooms.IdleTimeout <= RoomValue.IdleTimeoutMax,
                $"The IdleTimeout of the rooms of {typeof(THub).Name} is invalid. Expected a duration between 1 second and 30 days."
            )
            .Validate(
                rooms => (rooms.DueAt is null) == (rooms.OnDue is null),
                $"The rooms of {typeof(THub).Name} have only one of DueAt and OnDue. Set both: the time, and the callback for that time."
            );
        builder.Services.AddSingleton<HubRooms<TMeta>>(services => services.GetRequiredService<HubRooms<TMeta, TState>>());
        builder.Services.AddSingleton(services =>
        {
            var log = CreateLog<THub, TMeta>(services);
            var states = new RoomStateSerializer<TState>(services.GetRequiredService<Tracker>(), log);
            var kind = services.GetRequiredService<IOptions<HubRoomOptions<TMeta, TState>>>().Value.ToKind(states, log);
            var registry = CreateRegistry<THub, TMeta>(services, kind, log);
            return new HubRooms<TMeta, TState>(services.GetRequiredService<HubPresence>(), registry, states);
        });
        builder.Services.AddHostedService<RoomScheduler<TMeta, TState>>();
        return builder;
    }

    /// <returns>Null if an earlier call has added the same rooms. This call then only configures them.</returns>
    private static OptionsBuilder<TOptions>? TryAdd<THub, TMeta, TOptions>(ISignalRServerBuilder builder, Action<TOptions>? configure)
        where THub : Hub
        where TOptions : HubRoomOptions
    {
        var hub = new RoomHub(typeof(THub), typeof(TMeta), typeof(TOptions));
        var call = $"AddPresenceRooms<{typeof(THub).Name}, {typeof(TMeta).Name}>";
        var options = builder.Services.AddOptions<TOptions>().Configure(options => configure?.Invoke(options));
        if (RoomHub.AllIn(builder.Services).FirstOrDefault(other => other.Hub == hub.Hub || other.Meta == hub.Meta) is { } earlier)
        {
            if ((earlier.Hub, earlier.Options) == (hub.Hub, hub.Options))
                return null;

            throw new InvalidOperationException(
                earlier.Hub == hub.Hub
                    ? $"{call} failed, because the hub already has rooms with the meta type {earlier.Meta.Name}, or with another state. "
                        + "Rooms of the same name would share a SignalR group. Use a second hub, or one set of types with room names "
                        + "such as 'chat:1' and 'game:1'."
                    : $"{call} uses the same meta type as the rooms of {earlier.Hub.Name}. Give each hub a meta type of its own."
            );
        }

        options
            .Validate(rooms => !string.IsNullOrEmpty(rooms.TopicPrefix), $"The TopicPrefix of {call} is empty. Use one such as 'room:'.")
            .Validate<IEnumerable<RoomHub>>(
                (rooms, all) => string.IsNullOrEmpty(rooms.TopicPrefix) || hub.TryClaim(rooms.TopicPrefix, all),
                $"The TopicPrefix of {call} overlaps with that of another hub. Give each hub its own, such as 'chat:' and 'game:'."
            )
            .Validate(
                rooms => !(rooms.LeaveGrace < TimeSpan.Zero || rooms.LeaveGrace > WireLimits.LeaveGraceMax),
                $"The LeaveGrace of {call} is invalid. Expected a duration between zero and one day."
            )
            .ValidateOnStart();
        builder.Services.AddSingleton(hub);
        builder.Services.AddSingleton(services => new GuardedTopics(
            services.GetRequiredService<IOptions<TOptions>>().Value.TopicPrefix,
            IsPrefix: true
        ));
        PresenceBackplaneExtensions.AddUnlessAnother<THub>(builder.Services);
        builder.AddPresence();
        return options;
    }

    private static RoomLog CreateLog<THub, TMeta>(IServiceProvider services) =>
        new(services.GetRequiredService<ILogger<HubRooms<TMeta>>>(), typeof(THub).Name, services.GetRequiredService<Tracker>().SystemClock);

    private static RoomRegistry<TMeta> CreateRegistry<THub, TMeta>(IServiceProvider services, RoomKind<TMeta> kind, RoomLog log)
        where THub : Hub
    {
        var (logger, time) = (services.GetRequiredService<ILogger<HubRooms<TMeta>>>(), services.GetRequiredService<Tracker>().SystemClock);
        var groups = services.GetRequiredService<IHubContext<THub>>().Groups;
        return new(typeof(THub), groups, kind, services, log, new UserTrackingLog(logger, typeof(THub).Name, time));
    }
}
