namespace PresenceTracker.SignalR.Access;

/// <summary>Marks an endpoint for <see cref="ConnectionAuthentication"/>. SignalR copies a hub's attributes to its endpoints.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class ConnectionEndpointAttribute : Attribute;
