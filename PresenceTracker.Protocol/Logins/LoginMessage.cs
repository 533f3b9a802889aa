using System.Text.Json.Serialization;

namespace PresenceTracker.Protocol.Logins;

/// <summary>
/// Asks a node which of its logins (sessions) of a key (user) are active, meaning that they have presences and are connected, or answers
/// that query. <see cref="LoginsPart"/> takes the inputs below, and ends a login of its own node in one of two ways.
/// <em>Replaced</em>: the user has too many newer logins, and their nodes have confirmed with this message that they are active.
/// <em>Superseded</em>: the same client has reconnected. This needs no query, and both connections count as one session.
/// </summary>
/// <param name="Number">Matches an answer to its query.</param>
/// <param name="Active">Null in a query.</param>
internal sealed record LoginMessage(string Key, ulong Number, ImmutableArray<ActiveLogin>? Active);

/// <param name="Stamp">The timestamp that identifies the login and orders it among the key's logins.</param>
/// <param name="Age">How long the login has been active.</param>
/// <param name="Attempt">Identifies the client and its connection; default if the client has no ID.</param>
internal readonly record struct ActiveLogin(
    long Stamp,
    TimeSpan Age,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] ClientAttempt Attempt = default
);

/// <summary>An input of <see cref="LoginsPart"/>, the state machine that limits the concurrent logins of each key.</summary>
internal closed record LoginInput : IPartMessage
{
    private LoginInput() { }

    /// <summary>A presence of one of the key's logins has joined or left, or a connection was lost or has resumed.</summary>
    public sealed record KeyChanged(string Key) : LoginInput;

    public sealed record MessageReceived(NodeId From, LoginMessage Message) : LoginInput;

    /// <summary>The login's client has reconnected. Repeats on a timer while the new connection takes over the presences.</summary>
    /// <param name="PresenceCount">How many presences the login had at the previous check. Once that stops falling, it is closed.</param>
    public sealed record Superseded(Login Login, int PresenceCount = int.MaxValue, TimeSpan Waited = default) : LoginInput;

    /// <summary>A timer that repeats while the login has too many newer ones, to query their nodes or retry its removal.</summary>
    internal sealed record CheckDue(Login Login, LoginConflict Conflict) : LoginInput;
}

/// <summary>An action that <see cref="LoginsPart"/> requests.</summary>
internal closed record LoginEffect
{
    private LoginEffect() { }

    public sealed record SendMessage(NodeId To, LoginMessage Message) : LoginEffect;

    /// <summary>Notifies the owner of the login's presences, such as a connection, that it was replaced. Requested once.</summary>
    public sealed record NotifyOwner(Login Login) : LoginEffect;

    /// <summary>Closes the old connection of a client that has reconnected. Its remaining presences stay for their leave grace.</summary>
    public sealed record CloseSuperseded(Login Login) : LoginEffect;
}
