namespace PresenceTracker.Protocol.Messages;

/// <summary>The wire protocol that carries application messages between two nodes, in batches called frames.</summary>
/// <remarks>
/// A node numbers the frames that it sends to a peer within a stream. It begins a new stream when it gives up on the frames in flight. The
/// peer accepts the frames of the latest stream in order, without gaps or duplicates.
/// </remarks>
internal closed record DeliveryMessage
{
    private DeliveryMessage() { }

    /// <summary>Messages, or parts of them, in their order.</summary>
    /// <param name="Stream">The stream number. It is above 0, and rises with each new stream of a process.</param>
    /// <param name="Sequence">The frame's number in the stream, starting at 1.</param>
    public sealed record Frame(ulong Stream, ulong Sequence, ImmutableArray<MessagePart> Parts) : DeliveryMessage
    {
        /// <summary>Whether the sender has dropped messages for the receiver, or has published some before it knew the receiver.</summary>
        public bool FollowsGap { get; init; }

        /// <summary>Whether the sender is stopping, and has no further message.</summary>
        public bool IsLast { get; init; }
    }

    /// <summary>
    /// Acknowledges all frames up to this number, and allows one more window of frames. A receiver that has no room repeats its previous
    /// acknowledgement.
    /// </summary>
    /// <param name="Stream">0 if the acknowledging node has just learned of its peer and knows no stream yet.</param>
    /// <param name="IsMissing">Whether a later frame is missing and must be resent.</param>
    public sealed record Received(ulong Stream, ulong Sequence, bool IsMissing) : DeliveryMessage;

    /// <summary>
    /// Confirms that the sender knows this version of the receiver's list of groups, and routes messages by it. A message can be addressed
    /// to a group. Each node reports the groups that it has members of, so that only those nodes get the message.
    /// </summary>
    public sealed record GroupsKnown(ulong Version) : DeliveryMessage;

    /// <summary>Asks a peer that has been silent for too long whether all frames up to this number have arrived.</summary>
    public sealed record Ask(ulong Stream, ulong Sequence) : DeliveryMessage;
}

/// <summary>A message, or a part of one that is too long for a frame.</summary>
/// <param name="StartsAt">How many bytes of the message precede this part; 0 for the first part.</param>
/// <param name="RestBytes">How many bytes of the message follow this part; 0 for the last part.</param>
/// <param name="IsGroupNews">Whether the message reports which groups the sender has members of. The application never sees it.</param>
internal readonly record struct MessagePart(int StartsAt, int RestBytes, ReadOnlyMemory<byte> Content, bool IsGroupNews = false);
