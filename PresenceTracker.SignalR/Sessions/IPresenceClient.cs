using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>The wire format of a connection that joins topics: a hub connection or a socket.</summary>
internal interface IPresenceClient : ISessionClient, IFeedClient
{
    /// <summary>The optional fields that the client has requested for each presence.</summary>
    MetaExtras Extras => MetaExtras.None;

    /// <summary>Whether this node has asked the client to open a connection to another node.</summary>
    bool IsAskedToMove => false;

    /// <summary>Sends the client its place in the order of logins, for its next connection.</summary>
    Task ReportLoginAsync(string place) => Task.CompletedTask;

    /// <summary>How long the presence stays listed after the connection breaks; null for the configured leave grace.</summary>
    TimeSpan? LeaveGraceOf(string topic, string key) => null;

    /// <summary>Creates the result of a call, when the node has the memory to send it.</summary>
    /// <param name="bytes">An estimate of its size.</param>
    ValueTask<PresencePayload> CreateResultAsync(string topic, long bytes, Func<PresencePayload> encode) => new(encode());
}
