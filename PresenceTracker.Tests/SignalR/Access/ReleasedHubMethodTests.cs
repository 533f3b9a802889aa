using System.Reflection;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

public sealed class ReleasedHubMethodTests
{
    private const string? Accepted = null;
    internal const string ByFilter = "Staff only.";
    internal const string ByAuthorizer = "Archived.";

    // In the order in which they are called. A method that gives no access to a topic or key is accepted with every name.
    internal static readonly Row[] Rows =
    [
        new("FlushPresenceMessages", _ => [], Accepted, Accepted),
        new("EnablePresenceNotices", _ => [], Accepted, Accepted),
        new("EnableConcurrentPresenceCalls", _ => [], Accepted, Accepted),
        new("IdentifyPresenceClient", _ => ["0123456789abcdef"], Accepted, Accepted),
        new("GetPresenceUserId", _ => [], Accepted, Accepted),
        new("Watch", name => [name]),
        new("WatchCount", name => [name]),
        new("List", name => [name]),
        new("WatchPresenceView", name => ["view", new { topic = name, limit = 5 }]),
        new("UnwatchPresenceView", name => [name], Accepted, Accepted),
        new("TrackPresence", name => [name, null, null]),
        new("Join", name => [name, null, null]),
        new("Update", name => [name, new { n = 1 }], Archived: "NotJoined"),
        new("ListenToTopic", name => [name]),
        new("SendToTopic", name => [name, "said", 1], Archived: "Forbidden"),
        new("UnlistenToTopic", name => [name], Archived: Accepted),
        new("Leave", name => [name], Archived: "NotJoined"),
        new("SubscribeKeys", name => [new[] { name }]),
        new("IsOnline", name => [new[] { name }]),
        new("SecondsSinceSeen", name => [new[] { name }]),
        // The authorizer's rejection arrives as an event, which CheckClientAsync expects.
        new("WatchPresenceKeys", name => [new[] { name }, 0, 1], Archived: Accepted),
        new("RenewPresenceToken", name => [$"ann.{name}"], "Reconnect", "Reconnect", Lobby: "Reconnect"),
    ];

    [Fact]
    public void Every_hub_method_has_a_row() =>
        Assert.Equal(
            typeof(PresenceHub)
                .GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
                .Select(method => method.Name)
                .Order(),
            Rows.Select(row => row.Method).Order()
        );

    /// <summary>A hub method, and the errors that a user who is not staff gets for three names of a topic or key.</summary>
    internal sealed record Row(
        string Method,
        Func<string, object?[]> Arguments,
        string? Office = ByFilter,
        string? Archived = ByAuthorizer,
        string? Lobby = Accepted
    );
}
