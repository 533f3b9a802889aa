using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>What the client needs from SignalR. No member blocks, because the client calls them under its lock.</summary>
internal interface IHubTransport : IAsyncDisposable
{
    /// <summary>Whether the application can use the connection for its own calls and events.</summary>
    bool IsShared => false;

    /// <summary>Whether a call or a stream of the application has not completed yet.</summary>
    bool HasApplicationCall => false;

    /// <summary>Changes whenever data arrives. Null if the client cannot see that, or if the server may send no pings.</summary>
    int? ReceiveCount => null;

    /// <summary>The time without data after which SignalR closes the connection.</summary>
    TimeSpan ServerTimeout => TimeSpan.Zero;

    /// <summary>The options of the connection's JSON protocol, if they are known.</summary>
    JsonSerializerOptions? JsonOptions => null;

    /// <summary>The callback that supplies the token for each connection attempt; null if there is none.</summary>
    Func<Task<string?>>? TokenProvider { get; set; }

    /// <summary>Creates another transport for the same URL; null if the client cannot, and so cannot move.</summary>
    Func<IHubTransport>? CreateNext => null;

    /// <summary>Makes every later connection carry the client's ID.</summary>
    void Identify(ClientIdentity identity) { }

    /// <summary>Calls the handler whenever SignalR's automatic reconnect has opened a connection.</summary>
    void OnReconnected(Action handler) { }

    /// <summary>Handles a server event. Events arrive in order, but replies and the close of the connection can overtake them.</summary>
    void On(string name, int argumentCount, Action<JsonElement[]> handler);

    /// <summary>Opens a connection, or adopts one that is already open.</summary>
    /// <returns>A task that completes when that connection has closed, with the cause if there is one.</returns>
    Task<Task<Exception?>> ConnectAsync(CancellationToken cancellationToken);

    /// <summary>Asks the server whether it rejects the credentials of the attempt that has just failed.</summary>
    /// <returns>Null unless the platform hides the HTTP status from the error.</returns>
    Task<bool>? AreCredentialsRejectedAsync(Exception error, TimeSpan timeout) => null;

    /// <summary>Starts closing the current connection.</summary>
    void Disconnect();

    /// <param name="arguments">Each is null, a string, an array of strings, an integer or a <see cref="JsonElement"/>.</param>
    Task<JsonElement> InvokeAsync(string method, object?[] arguments);

    /// <summary>Opts in to a feature of the hub by calling its method, and requests no reply. By default, all features are on.</summary>
    Task EnableAsync(string method) => Task.CompletedTask;
}
