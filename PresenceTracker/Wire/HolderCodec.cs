using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes requests to remove, disconnect or refresh presences on the node that holds them.</summary>
internal static class HolderCodec
{
    public static Schema.HolderRequest Encode(Schema.Node from, LeaseMessage.HolderRequest request) =>
        new()
        {
            From = from,
            Token = request.Token,
            Action = (uint)request.Call.Action,
            Text = request.Call.Text,
            Presences =
            {
                request.Call.Ids.Select(id => new Schema.HeldPresence
                {
                    Topic = id.Topic,
                    Key = id.Key,
                    Owner = id.Owner,
                }),
            },
        };

    public static LeaseMessage.HolderRequest Decode(in FieldIndex fields) =>
        new(
            fields.Number(Schema.HolderRequest.TokenFieldNumber),
            new HolderCall(
                (HolderAction)fields.Number(Schema.HolderRequest.ActionFieldNumber, 0, (int)HolderAction.Disconnect, "an action"),
                fields.All(Schema.HolderRequest.PresencesFieldNumber, WireLimits.LeaseCallsMax, DecodeId),
                fields.Text(Schema.HolderRequest.TextFieldNumber, WireLimits.RemovalTextBytesMax, "the reason of a removal")
            )
        );

    private static PresenceId DecodeId(in FieldIndex fields) =>
        NamesCodec.IdOf(
            "a call",
            fields.Text(Schema.HeldPresence.TopicFieldNumber, WireLimits.TopicBytesMax, "a topic"),
            fields.Text(Schema.HeldPresence.KeyFieldNumber, WireLimits.KeyBytesMax, "a key"),
            fields.Text(Schema.HeldPresence.OwnerFieldNumber, WireLimits.OwnerBytesMax, "an owner")
        );
}
