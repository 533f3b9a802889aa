namespace PresenceTracker.SignalR.Access;

/// <summary>A service that checks each meta that a client or a backend writes, after the authorizer has added its fields.</summary>
internal interface IMetaRule
{
    /// <exception cref="PresenceRefusedException">The meta is not allowed in this topic.</exception>
    void Check(string topic, Meta meta);
}
