namespace PresenceTracker.SignalR.Cookies;

/// <summary>Marks an endpoint for <c>ConnectionAuthentication</c>. SignalR copies a hub's attributes to its endpoints.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class ConnectionEndpointAttribute : Attribute;
