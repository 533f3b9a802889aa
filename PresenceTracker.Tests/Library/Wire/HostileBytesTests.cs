using Google.Protobuf;
using PresenceTracker.Tests.Fuzz;
using Schema = PresenceTracker.Wire.Schema;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>
/// Messages crafted to be expensive to decode. Each may allocate twice the message size limit, or a fixed budget per valid element. Random
/// input is tested in <c>Fuzz</c>. A manifest is the two-letter code of a message type, as listed in wire.approved.txt. <c>Schema.Dots</c>
/// is a batch of presence changes, a digest lists replication progress (contexts), and a welcome is the handshake response.
/// </summary>
public sealed class HostileBytesTests : IDisposable
{
    // A decoded message is larger than its encoding, because of object headers and UTF-16 strings.
    private const long BytesAllocatedMax = 2 * WireLimits.MessageBytesMax;

    private readonly ActorSystem _system = ActorSystem.Create("hostile");
    private readonly PresenceSerializer _serializer;

    public HostileBytesTests() => _serializer = new PresenceSerializer((ExtendedActorSystem)_system);

    public void Dispose() => _system.Dispose();

    [Fact]
    public void The_length_is_checked_before_the_content() =>
        Assert.Equal("65537 bytes, more than 65536", Refusal("gp", new byte[WireLimits.MessageBytesMax + 1]));

    [Theory]
    [InlineData("gp", 3, 0)]
    [InlineData("gp", 4, 6)]
    [InlineData("gp", 4, 7)]
    [InlineData("gd", 4, 6)]
    [InlineData("gc", 5, 0)]
    [InlineData("gc", 4, 0)]
    [InlineData("gc", 3, 0)]
    [InlineData("gb", 3, 0)]
    [InlineData("mw", 4, 0)]
    [InlineData("mw", 3, 0)]
    [InlineData("mp", 2, 3)]
    [InlineData("mp", 3, 0)]
    [InlineData("mq", 3, 0)]
    [InlineData("ma", 3, 0)]
    [InlineData("mk", 3, 0)]
    [InlineData("mt", 3, 0)]
    [InlineData("mr", 2, 0)]
    [InlineData("mn", 2, 0)]
    [InlineData("mh", 5, 0)]
    [InlineData("lq", 3, 0)]
    [InlineData("la", 3, 0)]
    [InlineData("cc", 2, 0)]
    [InlineData("cc", 3, 0)]
    [InlineData("cr", 2, 0)]
    [InlineData("cr", 3, 0)]
    [InlineData("cn", 5, 0)]
    [InlineData("pn", 2, 0)]
    public void A_message_full_of_empty_fields_stays_within_the_allocation_budget(string manifest, int field, int inner)
    {
        // Each empty field takes two bytes. They are sent at the top level, and nested in another field.
        byte[] emptyFields = [.. Enumerable.Repeat(new[] { Tag(inner == 0 ? field : inner), (byte)0 }, 32_000).SelectMany(bytes => bytes)];
        AssertAllocationWithinBudget(manifest, emptyFields);
        AssertAllocationWithinBudget(manifest, [.. Sender(manifest), .. emptyFields.Take(65_000)]);
        AssertAllocationWithinBudget(manifest, [.. Sender(manifest), Tag(field), .. Varint(64_000), .. emptyFields.Take(64_000)]);
    }

    [Fact]
    public void Too_many_tiny_entries_are_rejected()
    {
        var dots = new Schema.Dots { ToStep = 10_000 };
        dots.Entries.AddRange(
            Enumerable.Repeat(
                new Schema.Entry
                {
                    DotStep = 1,
                    Ref = "r",
                    Meta = ByteString.CopyFromUtf8("{}"),
                },
                5_000
            )
        );

        Assert.Equal("more than 1365 of one field", Refusal("gp", Push(dots)));
    }

    [Fact]
    public void A_frame_has_1_to_256_pushes()
    {
        Assert.Contains("a frame", Refusal("gf", Frame(pushes: 0)));
        Assert.Equal("more than 256 of one field", Refusal("gf", Frame(pushes: 257)));
    }

    [Fact]
    public void The_maximum_number_of_entries_stays_within_the_budget_per_presence()
    {
        var dots = new Schema.Dots { ToStep = 10_000 };
        var entry = new Schema.Entry
        {
            DotStep = 1,
            Topic = "t",
            Key = "k",
            Owner = "o",
            Ref = "r",
            Meta = ByteString.CopyFromUtf8("{}"),
        };
        dots.Entries.AddRange(Enumerable.Repeat(entry, WireLimits.EntriesMax));
        const long presenceBytes = 400;
        AssertAllocationWithinBudget("gp", Push(dots), presenceBytes * WireLimits.EntriesMax);
    }

    [Fact]
    public void A_digest_full_of_long_addresses_is_rejected_or_stays_within_the_budget()
    {
        var digest = new Schema.DigestContexts { From = Alpha(), BucketsPerShard = 1 };
        digest.Nodes.AddRange(
            Enumerable.Range(100, 230).Select(i => NamesCodec.Encode(new NodeId($"{i}{new string('h', 246)}:65535", new Incarnation(1, 2))))
        );
        digest.Contexts.AddRange(Enumerable.Range(1, 230).Select(i => new Schema.Context { Node = (uint)i, Context_ = 1 }));

        Assert.Equal("the buckets, contexts and addresses of a digest exceed the message size limit", Refusal("gc", digest.ToByteArray()));
        while (digest.CalculateSize() > WireLimits.MessageBytesMax - (230 * 48))
        {
            digest.Nodes.RemoveAt(digest.Nodes.Count - 1);
            digest.Contexts.RemoveAt(digest.Contexts.Count - 1);
        }

        AssertAllocationWithinBudget("gc", digest.ToByteArray());
    }

    [Fact]
    public void A_welcome_full_of_addresses_is_rejected_or_stays_within_the_budget()
    {
        var record = new Schema.NodeRecord { Node = Alpha() };
        record.Epochs.AddRange(
            Enumerable.Range(0, WireLimits.ShardsMax).Select(shard => new Schema.ShardEpoch { Shard = (uint)shard, Epoch = 1 })
        );
        var welcome = new Schema.Welcome
        {
            From = "alpha:4053",
            Self = record,
            Target = "beta:4053",
        };
        var member = NamesCodec.Encode(new NodeId(new string('h', 60) + ":4053", new Incarnation(0, 0)));
        welcome.Members.AddRange(Enumerable.Repeat(member, 900));

        Assert.Equal("a welcome with more than 57344 bytes of members", Refusal("mw", welcome.ToByteArray()));
        while (welcome.Members.Count * (32 + member.Address.Length) > WireLimits.MembersBytesMax)
        {
            welcome.Members.RemoveAt(0);
        }

        AssertAllocationWithinBudget("mw", welcome.ToByteArray());
    }

    [Fact]
    public void A_digest_with_more_nodes_than_contexts_is_rejected()
    {
        var digest = new Schema.DigestContexts
        {
            From = Alpha(),
            BucketsPerShard = 1,
            Nodes = { Alpha() },
        };

        Assert.Equal("more than 0 of one field", Refusal("gc", digest.ToByteArray()));
    }

    [Fact]
    public void Lease_calls_and_results_are_limited_in_number_and_allocation()
    {
        var request = new Schema.LeaseRequest { From = Alpha() };
        request.Calls.AddRange(
            Enumerable.Repeat(
                new Schema.LeaseCall
                {
                    Topic = "t",
                    Key = "k",
                    Owner = "lease:",
                },
                WireLimits.LeaseCallsMax
            )
        );
        AssertAllocationWithinBudget("lq", request.ToByteArray(), bytesAllocatedMax: 300 * WireLimits.LeaseCallsMax);
        request.Calls.Add(request.Calls[0]);
        Assert.Equal("more than 1000 of one field", Refusal("lq", request.ToByteArray()));

        var answer = new Schema.LeaseAnswer { From = Alpha() };
        answer.Results.AddRange(Enumerable.Repeat(new Schema.LeaseResult { Status = 1, Ref = "r" }, WireLimits.LeaseCallsMax + 1));
        Assert.Equal("more than 1000 of one field", Refusal("la", answer.ToByteArray()));
    }

    [Fact]
    public void An_invalid_lease_call_is_rejected()
    {
        (Schema.LeaseCall Call, string Refusal)[] wrong =
        [
            (Call(owner: "connection:c", duration: 0), "a lease call for an owner that is not a lease"),
            (Call(owner: "actor:/user/a#1"), "a lease call for an owner that is not a lease"),
            (Call(owner: ""), "a call without its owner"),
            (Call(topic: ""), "a call without its topic"),
            (Call(key: ""), "a call without its key"),
            (Call(duration: 999), "the duration of a lease is below its minimum"),
            (Call(duration: 86_400_001), "the duration of a lease in ms is 86400001, not 0 to 86400000"),
            (Call(meta: "[]"), "a meta is not a valid JSON object"),
            (Call(isUpdate: true), "an update without a meta, or of a lease that ends"),
            (Call(duration: 0, meta: "{}", isUpdate: true), "an update without a meta, or of a lease that ends"),
        ];

        Assert.All(wrong, one =>
            Assert.Equal(one.Refusal, Refusal("lq", new Schema.LeaseRequest { From = Alpha(), Calls = { one.Call } }.ToByteArray()))
        );
    }

    [Theory]
    [InlineData("", "k", "o", "an entry without its topic")]
    [InlineData("t", "", "o", "an entry without its key")]
    [InlineData("t", "k", "", "an entry without its owner")]
    public void An_entry_without_a_topic_key_or_owner_is_rejected(string topic, string key, string owner, string refusal)
    {
        var entry = new Schema.Entry
        {
            DotStep = 1,
            Topic = topic,
            Key = key,
            Owner = owner,
            Ref = "r",
            Meta = ByteString.CopyFromUtf8("{}"),
        };

        Assert.Equal(refusal, Refusal("gp", Push(new Schema.Dots { ToStep = 1, Entries = { entry } })));
    }

    internal static Schema.Node Alpha() => NamesCodec.Encode(new NodeId("alpha:4053", new Incarnation(1, 2)));

    private static byte[] Frame(int pushes) =>
        new Schema.PushFrame
        {
            From = Alpha(),
            Pushes =
            {
                Enumerable.Repeat(
                    new Schema.Push
                    {
                        Number = 1,
                        Replica = new Schema.Replica(),
                        Dots = ByteString.Empty,
                    },
                    pushes
                ),
            },
        }.ToByteArray();

    private static byte[] Push(Schema.Dots dots) =>
        new Schema.Push
        {
            From = Alpha(),
            Number = 1,
            Replica = new Schema.Replica(),
            Dots = dots.ToByteString(),
        }.ToByteArray();

    private static Schema.LeaseCall Call(
        string topic = "t",
        string key = "k",
        string owner = "lease:http",
        uint duration = 1_000,
        string? meta = null,
        bool isUpdate = false
    )
    {
        var call = new Schema.LeaseCall
        {
            Topic = topic,
            Key = key,
            Owner = owner,
            DurationMs = duration,
            UpdateOnly = isUpdate,
        };
        if (meta is not null)
            call.Meta = ByteString.CopyFromUtf8(meta);
        return call;
    }

    private static byte[] Sender(string manifest) =>
        manifest[0] is 'g' or 'l'
            ? new Schema.PushAck { From = Alpha() }.ToByteArray()
            : new Schema.Leaving { From = "alpha:4053" }.ToByteArray();

    private static byte Tag(int field) => (byte)(field << 3 | 2);

    private static byte[] Varint(int number) => [(byte)(number & 0x7F | 0x80), (byte)(number >> 7 & 0x7F | 0x80), (byte)(number >> 14)];

    private string Refusal(string manifest, byte[] bytes) =>
        Assert.Throws<WireFormatException>(() => _serializer.FromBinary(bytes, manifest)).Message;

    private void AssertAllocationWithinBudget(string manifest, byte[] bytes, long bytesAllocatedMax = BytesAllocatedMax)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        FuzzRun.AcceptOrReject<WireFormatException>(() => Assert.NotNull(_serializer.FromBinary(bytes, manifest)));

        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.True(allocated <= bytesAllocatedMax, $"{allocated} bytes allocated for {bytes.Length} of {manifest}");
    }
}
