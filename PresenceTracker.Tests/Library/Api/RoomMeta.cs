namespace PresenceTracker.Tests.Library.Api;

/// <summary>An example of a strongly typed meta.</summary>
internal sealed record RoomMeta(string Status, int Count);
