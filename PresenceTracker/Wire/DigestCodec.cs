using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using PresenceTracker.Protocol.Gossip;
using static PresenceTracker.Protocol.Gossip.GossipMessage;

namespace PresenceTracker.Wire;

/// <summary>
/// Encodes and decodes the gossip digests that contain lists. Each node is written once, and its replicas refer to it by index.
/// </summary>
/// <remarks>
/// Nodes compare digests to find missed changes. A replica is one shard of one node in one epoch (between two restarts), and its context is
/// the number of its operations that the sender has applied. Replicas are grouped into buckets: nodes first compare a hash per bucket, and
/// then the contexts in the buckets that differ. <c>Question</c> is a request id, which the response returns in <c>AnswerTo</c>.
/// <c>Reply</c> asks for the receiver's contexts, and <c>Synced</c> says that the sender has finished its initial synchronization.
/// <c>Subject</c> is null, except when the context of one replica is requested or relayed because its node has returned.
/// </remarks>
internal static class DigestCodec
{
    // The size estimates that a sender uses to fill a page: the part of a digest that fits in one message.
    private const int ContextBytes = 48;
    private const int BucketBytes = 3;

    public static Schema.DigestBuckets Encode(DigestBuckets buckets) =>
        new()
        {
            BucketsPerShard = (uint)buckets.BucketsPerShard,
            Hashes = { buckets.Hashes },
            Synced = buckets.Synced,
            Question = buckets.Question,
        };

    public static Schema.DigestContexts Encode(DigestContexts digest, NodeId sender)
    {
        var encoded = new Schema.DigestContexts
        {
            BucketsPerShard = (uint)digest.BucketsPerShard,
            Reply = digest.Reply,
            Synced = digest.Synced,
            Question = digest.Question,
            AnswerTo = digest.AnswerTo,
            Subject = digest.Subject is { } subject ? NamesCodec.Encode(subject, sender) : null,
        };
        var before = -1;
        foreach (var bucket in digest.Buckets)
        {
            encoded.BucketSteps.Add((uint)(bucket - before));
            before = bucket;
        }

        Dictionary<NodeId, uint> numbers = new() { [sender] = 0 };
        foreach (var (replica, context) in digest.Contexts)
        {
            if (!numbers.TryGetValue(replica.Node, out var number))
            {
                encoded.Nodes.Add(NamesCodec.Encode(replica.Node));
                numbers[replica.Node] = number = (uint)encoded.Nodes.Count;
            }

            encoded.Contexts.Add(
                new Schema.Context
                {
                    Node = number,
                    Shard = (uint)replica.Shard,
                    Epoch = (uint)replica.Epoch,
                    Context_ = context,
                }
            );
        }

        return encoded;
    }

    public static DigestBuckets DecodeBuckets(in FieldIndex fields)
    {
        var bucketsPerShard = DecodeBucketsPerShard(fields, Schema.DigestBuckets.BucketsPerShardFieldNumber);
        var hashes = DecodeHashes(fields.Bytes(Schema.DigestBuckets.HashesFieldNumber));
        return hashes.Length > 0 && hashes.Length % bucketsPerShard == 0 && hashes.Length / bucketsPerShard <= WireLimits.ShardsMax
            ? new DigestBuckets(
                bucketsPerShard,
                hashes,
                fields.Flag(Schema.DigestBuckets.SyncedFieldNumber),
                fields.Number(Schema.DigestBuckets.QuestionFieldNumber)
            )
            : throw new WireFormatException("a digest does not have exactly one hash per bucket of each shard");
    }

    public static DigestContexts DecodeContexts(in FieldIndex fields, NodeId from)
    {
        var bucketsPerShard = DecodeBucketsPerShard(fields, Schema.DigestContexts.BucketsPerShardFieldNumber);
        var contextCount = fields.Count(Schema.DigestContexts.ContextsFieldNumber, WireLimits.ContextsMax);
        var bytes = contextCount * ContextBytes;

        // A node is listed only if a context refers to it, so there cannot be more nodes than contexts.
        var nodes = fields.All(Schema.DigestContexts.NodesFieldNumber, Math.Min(contextCount, WireLimits.NodesMax), element =>
        {
            var node = NamesCodec.DecodeNode(element);
            bytes = CheckedPage(bytes + node.Address.Length);
            return node;
        });
        return new DigestContexts(
            bucketsPerShard,
            DecodeBucketSteps(fields.Bytes(Schema.DigestContexts.BucketStepsFieldNumber), bucketsPerShard, bytes),
            fields.All(Schema.DigestContexts.ContextsFieldNumber, WireLimits.ContextsMax, (in item) => DecodeContext(item, from, nodes)),
            fields.Flag(Schema.DigestContexts.ReplyFieldNumber),
            fields.Flag(Schema.DigestContexts.SyncedFieldNumber),
            fields.Number(Schema.DigestContexts.QuestionFieldNumber),
            fields.Number(Schema.DigestContexts.AnswerToFieldNumber)
        )
        {
            Subject = fields.Has(Schema.DigestContexts.SubjectFieldNumber)
                ? NamesCodec.DecodeReplica(fields.Bytes(Schema.DigestContexts.SubjectFieldNumber), from)
                : null,
        };
    }

    /// <summary>Rejects a page that is larger than any sender produces, before it is decoded into much larger objects.</summary>
    private static int CheckedPage(int bytes) =>
        bytes <= WireLimits.MessageBytesMax
            ? bytes
            : throw new WireFormatException("the buckets, contexts and addresses of a digest exceed the message size limit");

    private static int DecodeBucketsPerShard(in FieldIndex fields, int field)
    {
        if (!fields.Has(field))
            throw NamesCodec.Missing("a digest", "buckets per shard");

        var number = fields.Number(field, 1, WireLimits.BucketsPerShardMax, "the number of buckets per shard");
        return BitOperations.IsPow2(number)
            ? number
            : throw new WireFormatException($"the number of buckets per shard is {number}, not a power of two");
    }

    private static ImmutableArray<ulong> DecodeHashes(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length % sizeof(ulong) != 0 || bytes.Length / sizeof(ulong) > WireLimits.BucketsMax)
        {
            throw new WireFormatException($"{bytes.Length} bytes are not a list of hashes");
        }

        var hashes = new ulong[bytes.Length / sizeof(ulong)];
        for (var i = 0; i < hashes.Length; i++)
        {
            hashes[i] = BinaryPrimitives.ReadUInt64LittleEndian(bytes[(i * sizeof(ulong))..]);
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(hashes);
    }

    private static ImmutableArray<int> DecodeBucketSteps(ReadOnlySpan<byte> steps, int bucketsPerShard, int bytesBefore)
    {
        // Each step is a varint with the difference from the previous bucket. Only the last byte of a varint is below 0x80.
        var count = 0;
        foreach (var octet in steps)
        {
            count += octet < 0x80 ? 1 : 0;
        }

        if (count > WireLimits.BucketsMax)
        {
            throw new WireFormatException($"a digest of {count} buckets");
        }

        CheckedPage(bytesBefore + (count * BucketBytes));
        var buckets = ImmutableArray.CreateBuilder<int>(count);
        var last = (WireLimits.ShardsMax * bucketsPerShard) - 1;
        var bucket = -1;
        while (!steps.IsEmpty)
        {
            var step = Varint.Take(ref steps);
            if (step == 0 || step > (ulong)(last - bucket))
            {
                throw new WireFormatException("a bucket is out of order or out of range");
            }

            bucket += (int)step;
            buckets.Add(bucket);
        }

        return buckets.MoveToImmutable();
    }

    private static ReplicaContext DecodeContext(in FieldIndex fields, NodeId sender, ImmutableArray<NodeId> nodes)
    {
        var node = fields.Number(Schema.Context.NodeFieldNumber, 0, nodes.Length, "the number of a node");
        var shard = NamesCodec.DecodeShard(fields, Schema.Context.ShardFieldNumber);
        var epoch = NamesCodec.DecodeEpoch(fields, Schema.Context.EpochFieldNumber);
        var context = fields.Number(Schema.Context.Context_FieldNumber);
        return context > 0
            ? new ReplicaContext(new ReplicaId(node == 0 ? sender : nodes[node - 1], shard, epoch), context)
            : throw NamesCodec.Missing("a context", "number");
    }
}
