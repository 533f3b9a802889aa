namespace PresenceTracker.SignalR.Access;

/// <summary>The client behind a request.</summary>
/// <param name="UserIds">Every user that the connection has been authenticated as. Their bans apply.</param>
internal readonly record struct Requester(PresenceCaller Caller, bool HasApiKey, string[] UserIds)
{
    public Trust Trust { get; init; }

    /// <summary>Whether a lack of authentication is likely due to a sign-out, and so shows no missing rule.</summary>
    public bool MayHaveSignedOut { get; init; }

    public bool IsAnonymous => Caller.IsAnonymous;

    public Requester ForServerTracking() => WithTopicFromServer(true) with { Caller = Caller with { IsServerTracking = true } };

    public Requester ForRoomGuest(bool isGuest) => isGuest && Trust == Trust.Topic ? this with { Trust = Trust.RoomGuest } : this;

    public Requester WithTopicFromServer(bool isFromServer) =>
        isFromServer && Trust == Trust.None ? this with { Trust = Trust.Topic } : this;
}

/// <summary>What the <see cref="DefaultRules"/> need not check about a request. The authorizer is asked in every case.</summary>
internal enum Trust
{
    None,

    /// <summary>A method of the application's hub has named the topic.</summary>
    Topic,

    /// <summary>A method of the application's hub has named the room, and the server has chosen the guest's key.</summary>
    RoomGuest,

    /// <summary>A Blazor page has named the topic and the key.</summary>
    TopicAndKey,

    /// <summary>The caller is one of the application's backends.</summary>
    Backend,
}
