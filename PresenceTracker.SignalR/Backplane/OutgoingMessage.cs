using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Backplane.Schema;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>A hub message in one protocol, shared by all clients of this node that wait for it. Thread-safe.</summary>
/// <param name="lane">
/// The group, user or connection that is addressed. SignalR copies a large message for each recipient, and messages with the same lane can
/// use only half of the memory for those copies.
/// </param>
internal sealed class OutgoingMessage(EncodedMessage encoded, string lane) : SharedPayload(encoded.Content.Length + OverheadBytes)
{
    // The objects around the payload, so that a queue of tiny messages is bounded too.
    private const int OverheadBytes = 256;

    public SerializedHubMessage Serialized { get; } = new([new SerializedMessage(encoded.Protocol, encoded.Content.Memory)]);

    public string Lane => lane;
}
