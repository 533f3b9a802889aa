using System.Text.Json.Serialization;

namespace PresenceTracker.Protocol.Logins;

/// <summary>Asks another node which of its logins of a key are active (listed and connected), or answers that query.</summary>
/// <param name="Number">Matches an answer to its query.</param>
/// <param name="Active">Null in a query.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LoginMessage(string Key, ulong Number, ImmutableArray<ActiveLogin>? Active);

/// <param name="Stamp">The timestamp that identifies the login and orders it among the key's logins.</param>
/// <param name="Age">How long the login has been active.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ActiveLogin(
    long Stamp,
    TimeSpan Age,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] ClientAttempt Attempt = default
);

/// <summary>An input of <see cref="LoginsPart"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record LoginInput
{
    private LoginInput() { }

    /// <summary>A presence of one of the key's logins has joined or left, or a connection was lost or has resumed.</summary>
    public sealed record KeyChanged(string Key) : LoginInput;

    public sealed record MessageReceived(NodeId From, LoginMessage Message) : LoginInput;

    /// <summary>A later attempt of the login's client is taking over its topics.</summary>
    /// <param name="PresenceCount">How many presences the login had at the previous check.</param>
    public sealed record Superseded(Login Login, int PresenceCount = int.MaxValue, TimeSpan Waited = default) : LoginInput;

    internal sealed record CheckDue(Login Login, LoginConflict Conflict) : LoginInput;
}

/// <summary>An action that <see cref="LoginsPart"/> requests.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record LoginEffect
{
    private LoginEffect() { }

    public sealed record SendMessage(NodeId To, LoginMessage Message) : LoginEffect;

    /// <summary>Notifies the owner that its login was replaced. Requested once for each login.</summary>
    public sealed record NotifyOwner(Login Login) : LoginEffect;

    /// <summary>Closes the connection of a superseded login. Its remaining presences get their leave grace.</summary>
    public sealed record CloseSuperseded(Login Login) : LoginEffect;
}
