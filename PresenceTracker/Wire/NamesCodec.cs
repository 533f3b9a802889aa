namespace PresenceTracker.Wire;

/// <summary>Encodes and decodes the ids of nodes and replicas.</summary>
/// <remarks>
/// A node's incarnation identifies one process at its address. A replica is one shard of one node, and its epoch counts the restarts of
/// that shard.
/// </remarks>
internal static class NamesCodec
{
    public static Schema.Node Encode(NodeId node) =>
        new()
        {
            Address = node.Address,
            Counter = node.Incarnation.Counter,
            ProcessId = node.Incarnation.ProcessId,
        };

    /// <param name="sender">The node that the receiver can infer, and that is therefore omitted. Null to always write the node.</param>
    public static Schema.Replica Encode(ReplicaId replica, NodeId? sender) =>
        new()
        {
            Node = replica.Node == sender ? null : Encode(replica.Node),
            Shard = (uint)replica.Shard,
            Epoch = (uint)replica.Epoch,
        };

    public static NodeId DecodeNode(ReadOnlySpan<byte> message)
    {
        var fields = new FieldIndex(message);
        var address = fields.Optional(Schema.Node.AddressFieldNumber, DecodeAddress);
        var incarnation = new Incarnation(fields.Number(Schema.Node.CounterFieldNumber), fields.Fixed64(Schema.Node.ProcessIdFieldNumber));
        return new NodeId(address ?? throw Missing("a node", "address"), incarnation);
    }

    /// <param name="sender">The node to use if the message omits it.</param>
    public static ReplicaId DecodeReplica(ReadOnlySpan<byte> message, NodeId? sender)
    {
        var fields = new FieldIndex(message);
        return new ReplicaId(
            fields.Optional(Schema.Replica.NodeFieldNumber, DecodeNode) ?? sender ?? throw Missing("a replica", "node"),
            DecodeShard(fields, Schema.Replica.ShardFieldNumber),
            DecodeEpoch(fields, Schema.Replica.EpochFieldNumber)
        );
    }

    /// <summary>Decodes an address and validates it, because it becomes part of an actor path.</summary>
    public static string DecodeAddress(ReadOnlySpan<byte> utf8)
    {
        var address = FieldIndex.TextOf(utf8, WireLimits.AddressBytesMax, "an address");
        return NodeAddress.IsValid(address) ? address : throw new WireFormatException($"an address is not {NodeAddress.Form}");
    }

    public static int DecodeShard(in FieldIndex fields, int field) => fields.Number(field, 0, WireLimits.ShardsMax - 1, "a shard");

    public static int DecodeEpoch(in FieldIndex fields, int field) => fields.Number(field, 0, int.MaxValue, "an epoch");

    public static WireFormatException Missing(string message, string field) => new($"{message} without its {field}");
}
