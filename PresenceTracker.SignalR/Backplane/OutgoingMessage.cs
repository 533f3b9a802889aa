using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Backplane.Schema;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>A hub message in one protocol, shared by all clients of this node that wait for it. Thread-safe.</summary>
/// <param name="lane">
/// The group, user or connection that is addressed. SignalR copies a large message for each recipient, and messages with the same lane can
/// use only half of the memory for those copies.
/// </param>
internal sealed class OutgoingMessage(EncodedMessage encoded, string lane) : SharedPayload(encoded.Content.Length + MessageOverheadBytes)
{
    public SerializedHubMessage Serialized { get; } = new([new SerializedMessage(encoded.Protocol, encoded.Content.Memory)]);

    public string Lane => lane;
}
