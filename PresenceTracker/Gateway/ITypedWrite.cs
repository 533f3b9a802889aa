using PresenceTracker.Owners;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Gateway;

/// <summary>Lets the gateway handle a generic <see cref="TrackerMessage"/> without knowing the type of its meta.</summary>
internal interface ITypedWrite : INoSerializationVerificationNeeded
{
    Owner? Owner { get; }

    Task<TrackResult> WriteAsync(Tracker tracker, Owner owner);
}
