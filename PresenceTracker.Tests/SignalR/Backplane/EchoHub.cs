namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>Exposes SignalR's client selectors and group operations as hub methods.</summary>
internal sealed class EchoHub : Hub
{
    public const string Path = "/echo";

    /// <summary>
    /// A reply proves that the server has registered the connection, which happens after the client's StartAsync returns.
    /// </summary>
    public Task Ping() => Task.CompletedTask;

    /// <summary>Sets a message to send to the other clients when this connection closes.</summary>
    public void SendOnDisconnect(string text) => Context.Items[nameof(SendOnDisconnect)] = text;

    public override Task OnDisconnectedAsync(Exception? exception) =>
        Context.Items.TryGetValue(nameof(SendOnDisconnect), out var text) ? Clients.Others.SendAsync("Echo", text) : Task.CompletedTask;

    public Task All(string text) => Clients.All.SendAsync("Echo", text);

    public Task Others(string text) => Clients.Others.SendAsync("Echo", text);

    public Task AllExcept(string text, string[] connections) => Clients.AllExcept(connections).SendAsync("Echo", text);

    public Task Client(string connection, string text) => Clients.Client(connection).SendAsync("Echo", text);

    public Task SendOwnId(string connection) => Client(connection, Context.ConnectionId);

    public Task ManyClients(string[] connections, string text) => Clients.Clients(connections).SendAsync("Echo", text);

    public Task Group(string group, string text) => Clients.Group(group).SendAsync("Echo", text);

    public Task ManyGroups(string[] groups, string text) => Clients.Groups(groups).SendAsync("Echo", text);

    public Task OthersInGroup(string group, string text) => Clients.OthersInGroup(group).SendAsync("Echo", text);

    public Task GroupExcept(string group, string text, string[] connections) =>
        Clients.GroupExcept(group, connections).SendAsync("Echo", text);

    public Task User(string user, string text) => Clients.User(user).SendAsync("Echo", text);

    public Task ManyUsers(string[] users, string text) => Clients.Users(users).SendAsync("Echo", text);

    public Task Join(string group) => Groups.AddToGroupAsync(Context.ConnectionId, group);

    public Task Add(string connection, string group) => Groups.AddToGroupAsync(connection, group);

    public Task Remove(string connection, string group) => Groups.RemoveFromGroupAsync(connection, group);
}
