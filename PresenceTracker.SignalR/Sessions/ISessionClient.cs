using System.Security.Claims;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>What a <see cref="ClientSession"/> needs from the endpoint that serves its client.</summary>
internal interface ISessionClient
{
    ClientKind Kind { get; }

    /// <summary>The current identity. The session reads it for every check.</summary>
    PresenceCaller Caller { get; }

    /// <summary>Applies to all of its requests.</summary>
    Trust Trust => Trust.None;

    /// <summary>The current credentials. Call <see cref="ClientSession.Identify"/> after they change.</summary>
    Credentials Credentials => default;

    /// <summary>The <see cref="SignOuts.Timestamp"/> of its authentication, if that can be long before the session starts.</summary>
    long? AuthenticatedAt => null;

    /// <summary>Whether the connection is the application's, and stays open when its sign-in ends unless it has a subscription.</summary>
    bool MayOutliveSignIn => false;

    /// <summary>Whether it lasts until the browser's renewed cookie expires. Others reconnect, which updates their claims.</summary>
    bool KeepsFirstCookie => false;

    /// <summary>Whether the client has had an earlier connection, perhaps with a user.</summary>
    bool IsReconnect => false;

    /// <summary>Canceled when the connection has broken.</summary>
    CancellationToken Aborted => default;

    /// <summary>A counter that changes while the client reads a large write; null if the transport does not show that.</summary>
    long? WriteProgress => null;

    /// <summary>For a lost connection, the time since the client's last sign of life.</summary>
    TimeSpan Silence => TimeSpan.Zero;

    /// <summary>Forgets an expired token that arrived on the open connection, if the connection is to stay open.</summary>
    void DropExpiredToken() { }

    /// <summary>Continues with the claims that the application now gives the connection's cookie.</summary>
    /// <param name="before">The cookie's previous claims.</param>
    /// <returns>False if only a new connection can get them.</returns>
    bool TryReplaceUser(ClaimSet before, ClaimsPrincipal user) => false;

    /// <summary>Reports that the server has ended a subscription.</summary>
    /// <returns>False if the protocol cannot say so, and the connection must close.</returns>
    Task<bool> ReportEndedAsync(SubscriptionSpec spec, Refusal reason) => Task.FromResult(false);

    /// <inheritdoc cref="SessionEffect.ReportUpdateRejected"/>
    Task ReportUpdateRejectedAsync(string topic, Refusal reason) => Task.CompletedTask;

    /// <summary>Stops all delivery before it returns its task, then reports the reason to the client and closes the connection.</summary>
    Task CloseAsync(Refusal reason);

    /// <summary>Breaks a closing connection at once, so that a write that waits for the client ends and frees its memory.</summary>
    void Drop() { }
}

/// <summary>The endpoint that serves a session.</summary>
internal enum ClientKind
{
    Hub,
    Socket,
    LongPoll,
    EventStream,
    Blazor,
}
