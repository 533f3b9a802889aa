using System.Reflection;
using CsCheck;
using Google.Protobuf;
using PresenceTracker.AkkaCluster;
using PresenceTracker.Protocol.Handovers;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>
/// Tests the serializer of node-to-node messages. A manifest, such as "ga", is the code of a message type. A brief message abbreviates its
/// sender's id, for a peer that already knows it. The wire field <c>Dots</c> holds a batch of presence changes.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class PresenceSerializerTests : IDisposable
{
    private static readonly NodeId Alpha = new("alpha:4053", new Incarnation(1_700_000_000, 0xA1));

    private readonly ActorSystem _system = ActorSystem.Create("wire");
    private readonly PresenceSerializer _serializer;

    public PresenceSerializerTests() => _serializer = PresenceSerializer.Of((ExtendedActorSystem)_system);

    public void Dispose() => _system.Dispose();

    [Fact]
    public void Every_message_round_trips()
    {
        HashSet<string> seen = [];
        WireGen.Any.ForAll(
            envelope =>
            {
                var manifest = _serializer.Manifest(envelope);
                lock (seen)
                {
                    seen.Add(manifest);
                }

                KnowSender(envelope);
                var read = _serializer.FromBinary(_serializer.ToBinary(envelope), manifest);
                Assert.Equal(DeepText.Of(envelope), DeepText.Of(read));
            },
            iter: Suite.SampleSize(5_000)
        );
        Assert.Equal(PresenceSerializer.Kinds.Select(kind => kind.Manifest).Order(), seen.Order());
    }

    [Fact]
    public void Broadcast_payloads_round_trip_and_must_match_their_origin()
    {
        WireGen
            .Gossip.Where(envelope => envelope.Message is GossipMessage.Push)
            .ForAll(
                envelope =>
                    Assert.Equal(
                        DeepText.Of(((GossipMessage.Push)envelope.Message).Changes),
                        DeepText.Of(
                            PayloadCodec.Decode(
                                PayloadCodec.Encode(((GossipMessage.Push)envelope.Message).Changes, envelope.From),
                                envelope.From
                            )
                        )
                    ),
                iter: Suite.SampleSize(500)
            );
        var announcement = new MembershipMessage.Announcement(new NodeRecord(Alpha, 3, []), [new MemberUpdate(Alpha, 3, UpdateKind.Alive)]);

        var payload = PayloadCodec.Encode(announcement, Alpha);

        Assert.Equal(
            DeepText.Of(announcement),
            DeepText.Of(Assert.IsType<MembershipEnvelope>(PayloadCodec.Decode(payload, Alpha)).Message)
        );
        var other = Alpha with { Address = "beta:4053" };
        Assert.Throws<WireFormatException>(() => PayloadCodec.Decode(payload, other));
    }

    [Fact]
    public void The_serializer_is_found_for_every_envelope()
    {
        Assert.All(
            new[]
            {
                typeof(GossipEnvelope),
                typeof(MembershipEnvelope),
                typeof(LeaseEnvelope),
                typeof(OverlayEnvelope),
                typeof(BroadcastEnvelope),
            },
            envelopes => Assert.Same(_serializer, _system.Serialization.FindSerializerForType(envelopes))
        );
        var envelope = new GossipEnvelope(Alpha, new GossipMessage.PushAck(7));
        Assert.Equal(envelope, _system.Serialization.Deserialize(_serializer.ToBinary(envelope), PresenceSerializer.Number, "ga"));
    }

    // Akka.NET then recreates all serializers, for example when DistributedPubSub starts after the tracker.
    [Fact]
    public void The_serializer_and_its_counter_survive_a_configuration_change()
    {
        Assert.Throws<WireFormatException>(() => _serializer.FromBinary([], "zz"));

        _system.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString("some.extension = on"));

        var now = Assert.IsType<PresenceSerializer>(_system.Serialization.FindSerializerForType(typeof(MembershipEnvelope)));
        Assert.Equal(1, now.Refused);
        Assert.Throws<WireFormatException>(() => now.FromBinary([], "zz"));
        Assert.Equal(2, _serializer.Refused);
    }

    [Fact]
    public void Every_protocol_message_has_a_wire_kind() =>
        Assert.Equal(
            new[]
            {
                typeof(GossipMessage),
                typeof(MembershipMessage),
                typeof(LeaseMessage),
                typeof(HandoverMessage),
                typeof(PresenceTracker.Protocol.Removals.RemovalMessage),
                typeof(OverlayMessage),
                typeof(BroadcastMessage),
                typeof(DeliveryMessage),
                typeof(PresenceTracker.Protocol.Tables.TableMessage),
                typeof(PresenceTracker.Protocol.Rooms.Decisions.RoomMessage),
                typeof(ClientMessage),
            }
                .SelectMany(messages => messages.GetNestedTypes(BindingFlags.Public | BindingFlags.NonPublic))
                .Append(typeof(PresenceNews))
                .OrderBy(type => type.Name),
            PresenceSerializer.Kinds.Select(kind => kind.Message).OrderBy(type => type.Name)
        );

    [Fact]
    public void Unknown_fields_are_ignored() =>
        WireGen.Any.ForAll(
            envelope =>
            {
                // Field 2000 as a number, 2001 as bytes, 2002 with 64 and 2003 with 32 bits.
                byte[] added = [0x80, 0x7D, 0x05, 0x8A, 0x7D, 0x02, 0xFF, 0xFF, 0x91, 0x7D, 1, 2, 3, 4, 5, 6, 7, 8, 0x9D, 0x7D, 1, 2, 3, 4];
                var manifest = _serializer.Manifest(envelope);
                KnowSender(envelope);
                var read = _serializer.FromBinary([.. _serializer.ToBinary(envelope), .. added], manifest);
                Assert.Equal(DeepText.Of(envelope), DeepText.Of(read));
            },
            iter: Suite.SampleSize(500)
        );

    [Fact]
    public void A_pushed_presence_has_little_overhead_over_its_texts()
    {
        const string json = """{"name":"Alice","avatar":"https://cdn.example/a/123456789.png","status":"online","since":1700000000}""";
        var meta = Meta.TryParse(json, out _)!;
        var id = new PresenceId("room:123", "user:456789", "connection:0123456789abcdef");
        var presence = new Presence(new ReplicaId(Alpha, 3, 0), 1_000_001, id, new RefSource(0xA1).Next(), meta, TimeSpan.FromSeconds(3));
        var push = new GossipEnvelope(
            Alpha,
            new GossipMessage.Push(
                1_000,
                new ReplicaChanges(
                    presence.Replica,
                    From: 1_000_000,
                    To: 1_000_001,
                    AsOf: 1_000_001,
                    LatestVersion: 1_000_001,
                    [presence],
                    []
                )
            )
        );

        var texts = 8 + 11 + 27 + meta.Utf8.Length;
        Assert.InRange(_serializer.ToBinary(push).Length, texts + 50, texts + 90);
        Assert.InRange(_serializer.ToBinary(push with { AcceptsBriefEncoding = true }).Length, texts, texts + 40);
    }

    [Fact]
    public void A_brief_message_resolves_its_sender_only_while_that_peer_is_known()
    {
        var bytes = _serializer.ToBinary(new GossipEnvelope(Alpha, new GossipMessage.PushAck(7)) { AcceptsBriefEncoding = true });

        Assert.Equal(KnownSenders.Unknown, SenderOf(bytes));
        _serializer.Senders.Add(Alpha);
        Assert.Equal(Alpha, SenderOf(bytes));
        _serializer.Senders.Remove(Alpha);
        Assert.Equal(KnownSenders.Unknown, SenderOf(bytes));
    }

    [Fact]
    public void A_probe_omits_the_duplicate_sender_address()
    {
        var self = new NodeRecord(Alpha, 1, []);
        MembershipMessage[] messages =
        [
            new MembershipMessage.Ping(1, self, []),
            new MembershipMessage.PingRequest(1, self, Alpha, []),
            new MembershipMessage.Ack(1, self, []),
            new MembershipMessage.Nack(1, self, []),
            new MembershipMessage.Announcement(self, []),
        ];

        Assert.All(messages, message =>
        {
            var probe = new MembershipEnvelope(Alpha.Address, message);
            var brief = _serializer.ToBinary(probe);
            Assert.Empty(PresenceTracker.Wire.Schema.Announcement.Parser.ParseFrom(brief).From);
            Assert.Equal(Alpha.Address, ((MembershipEnvelope)_serializer.FromBinary(brief, _serializer.Manifest(probe))).FromAddress);
        });
    }

    [Fact]
    public void A_record_without_a_release_is_unsupported()
    {
        var sent = new MembershipEnvelope(Alpha.Address, new MembershipMessage.Announcement(new NodeRecord(Alpha, 1, []), []));
        var encoded = PresenceTracker.Wire.Schema.Announcement.Parser.ParseFrom(_serializer.ToBinary(sent));
        encoded.Self.Release = 0;

        var read = (MembershipEnvelope)_serializer.FromBinary(Google.Protobuf.MessageExtensions.ToByteArray(encoded), "mt");

        Assert.False(ReleaseNumber.IsSupported(Assert.IsType<MembershipMessage.Announcement>(read.Message).Self.Release));
    }

    [Fact]
    public void A_change_is_encoded_once_for_all_peers()
    {
        var changes = new ReplicaChanges(new ReplicaId(Alpha, 3, 0), From: 1, To: 2, AsOf: 2, LatestVersion: 2, [], []);
        var first = (PresenceTracker.Wire.Schema.Push)GossipCodec.Encode(new GossipEnvelope(Alpha, new GossipMessage.Push(1, changes)));
        var second = (PresenceTracker.Wire.Schema.Push)GossipCodec.Encode(new GossipEnvelope(Alpha, new GossipMessage.Push(9, changes)));

        Assert.Same(first.Dots, second.Dots);
        Assert.NotEqual(first.ToByteString(), second.ToByteString());
    }

    [Fact]
    public void Traffic_is_counted_without_affecting_envelope_equality()
    {
        var traffic = new PeerTraffic();
        var message = new GossipMessage.PushAck(7);
        var sent = new GossipEnvelope(Alpha, message) { Traffic = traffic };

        var bytes = _serializer.ToBinary(sent);
        var read = (GossipEnvelope)_serializer.FromBinary(bytes, "ga");

        Assert.Equal(new NodeTraffic(1, bytes.Length), traffic.Sent);
        Assert.Equal(bytes.Length, read.Bytes);
        Assert.Equal(sent, read);
        Assert.Equal(sent.GetHashCode(), read.GetHashCode());
        Assert.NotEqual(sent, new GossipEnvelope(Alpha, new GossipMessage.PushAck(8)));
    }

    private NodeId SenderOf(byte[] ack) => ((GossipEnvelope)_serializer.FromBinary(ack, "ga")).From;

    // A brief message can only be decoded if its sender is known.
    private void KnowSender(object envelope)
    {
        if (envelope is GossipEnvelope gossip)
        {
            _serializer.Senders.Add(gossip.From);
        }
    }

    [Fact]
    public void An_oversized_message_is_not_sent()
    {
        var members = Enumerable.Repeat(Alpha with { Address = new string('h', 249) + ":65535" }, 1_000);
        var welcome = new MembershipMessage.Welcome(new NodeRecord(Alpha, 0, []), "alpha:4053", [.. members], 0);

        var refusal = Assert.Throws<WireFormatException>(() => _serializer.ToBinary(new MembershipEnvelope("alpha:4053", welcome)));
        Assert.EndsWith("bytes is longer than 65536", refusal.Message, StringComparison.Ordinal);
    }
}
