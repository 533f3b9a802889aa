using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Records one call of <c>AddPresenceRooms</c> among the services.</summary>
internal sealed class RoomHub(Type hub, Type meta, Type options)
{
    private string? _prefix;

    public Type Hub => hub;

    public Type Meta => meta;

    /// <summary>The type of the options, which names the type of the state too.</summary>
    public Type Options => options;

    public static IEnumerable<RoomHub> AllIn(IServiceCollection services) =>
        services.Select(service => service.ImplementationInstance).OfType<RoomHub>();

    public static bool HasRooms(IServiceProvider services, Type hub) => services.GetServices<RoomHub>().Any(rooms => rooms.Hub == hub);

    /// <returns>False if a topic could be a room of this call and of one that has claimed its prefix earlier.</returns>
    public bool TryClaim(string prefix, IEnumerable<RoomHub> all)
    {
        _prefix = prefix;
        return !all.Any(other =>
            other != this
            && other._prefix is { } taken
            && (taken.StartsWith(prefix, StringComparison.Ordinal) || prefix.StartsWith(taken, StringComparison.Ordinal))
        );
    }
}
