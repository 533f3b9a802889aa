using CsCheck;
using PresenceTracker.AkkaCluster;
using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Tests.Library.Wire;

namespace PresenceTracker.Tests.Fuzz;

/// <summary>The fuzz targets for each kind of node-to-node message.</summary>
internal sealed class WireTargets : IDisposable
{
    // A decoded message is larger than its encoding, because of object headers and UTF-16 strings.
    private const long AllocatedBytesMax = 2 * WireLimits.MessageBytesMax;

    private const int MessagesPerKind = 40;

    private static readonly NodeId Origin = new("alpha:4053", new Incarnation(1_700_000_000, 0xA1));

    // Slightly over the size limit.
    private const int InputBytesMax = WireLimits.MessageBytesMax + 1_000;

    private static readonly ByteMutator Bytes = new([
        [0],
        [0x7F],
        [0x80],
        [0xFF],
        [0x80, 0x80],
        [0xFF, 0xFF, 0xFF, 0xFF, 0x0F],
        [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x01],
        [0xC3],
        [0xED, 0xA0, 0x80],
        [0xF4, 0x90, 0x80, 0x80],
        .. Words("{}", "{\"a\":1,\"a\":2}", "[", "127.0.0.1:4053", "lease:", "/", "#", "\0", ":0", "\n"),
    ]);

    private readonly ActorSystem _system = ActorSystem.Create("fuzz");
    private readonly PresenceSerializer _serializer;
    private readonly ImmutableArray<byte[]> _messages;

    public WireTargets()
    {
        _serializer = new PresenceSerializer((ExtendedActorSystem)_system);
        var corpus = Corpus();
        var payloads = Payloads();
        _messages = [.. corpus.Values.SelectMany(messages => messages)];
        All =
        [
            .. PresenceSerializer.Kinds.Select(kind => new FuzzTarget(
                $"node port, {kind.Manifest}",
                AllocatedBytesMaxOf(kind.Message),
                prng => Input(prng, corpus[kind.Manifest]),
                bytes => Decode(bytes, kind.Manifest)
            )),
            new FuzzTarget(
                "node port, the payload of a broadcast",
                AllocatedBytesMaxOf(typeof(GossipMessage.Push)),
                prng => Input(prng, payloads),
                DecodePayload
            ),
            new FuzzTarget(
                "node port, any manifest",
                AllocatedBytesMax,
                prng => ByteMutator.Random(prng, prng.Next(20)),
                bytes => Decode(bytes, Encoding.Latin1.GetString(bytes))
            ),
        ];
    }

    public ImmutableArray<FuzzTarget> All { get; }

    public void Dispose() => _system.Dispose();

    // Messages with many small elements get an extra budget per element, as in HostileBytesTests.
    private static long AllocatedBytesMaxOf(Type message) =>
        message switch
        {
            _ when message == typeof(GossipMessage.Push)
                    || message == typeof(GossipMessage.PushFrame)
                    || message == typeof(GossipMessage.PullReply)
                    || message == typeof(ClientMessage.News)
                    || message == typeof(HandoverMessage.Offer)
                    || message == typeof(PresenceNews) => AllocatedBytesMax + (400 * WireLimits.EntriesMax),
            _ when message == typeof(LeaseMessage.LeaseRequest)
                    || message == typeof(LeaseMessage.HolderRequest)
                    || message == typeof(PresenceTracker.Protocol.Removals.RemovalMessage.RemovalRequest)
                    || message == typeof(ClientMessage.ClientCalls) => AllocatedBytesMax + (300 * WireLimits.LeaseCallsMax),
            _ when message.DeclaringType == typeof(PresenceTracker.Protocol.Tables.TableMessage) => AllocatedBytesMax
                + (200 * PresenceTracker.Protocol.Tables.PageLimits.RowsMaxOfProtocol),
            _ => AllocatedBytesMax,
        };

    private static IEnumerable<byte[]> Words(params string[] words) => words.Select(Encoding.UTF8.GetBytes);

    private byte[] Input(Prng prng, List<byte[]> corpus)
    {
        switch (prng.Next(16))
        {
            case 0:
                return ByteMutator.Random(prng, prng.Next(200));
            case 1:
                return _messages[prng.Next(_messages.Length)];
        }

        var bytes = corpus[prng.Next(corpus.Count)];
        for (var mutations = prng.Next(4); mutations >= 0; mutations--)
        {
            var other = _messages[prng.Next(_messages.Length)];
            bytes = prng.Next(2) == 0 ? Bytes.Mutate(prng, bytes, other) : FieldMutator.Mutate(prng, bytes, other, InputBytesMax);
        }

        return bytes;
    }

    private void Decode(byte[] bytes, string manifest) =>
        FuzzRun.AcceptOrReject<WireFormatException>(() => Assert.NotNull(_serializer.FromBinary(bytes, manifest)));

    private static void DecodePayload(byte[] bytes) =>
        FuzzRun.AcceptOrReject<WireFormatException>(() => Assert.NotNull(PayloadCodec.Decode([.. bytes], Origin)));

    private static List<byte[]> Payloads()
    {
        var payloads = new List<byte[]>();
        var random = new PCG(stream: 1, seed: 1);
        while (payloads.Count < MessagesPerKind)
        {
            if (WireGen.Gossip.Generate(random, null, out _).Message is GossipMessage.Push push)
                payloads.Add([.. PayloadCodec.Encode(push.Changes, Origin)]);

            if (WireGen.Membership.Generate(random, null, out _).Message is MembershipMessage.Announcement announcement)
                payloads.Add([.. PayloadCodec.Encode(announcement, Origin)]);
        }

        return payloads;
    }

    private Dictionary<string, List<byte[]>> Corpus()
    {
        var corpus = PresenceSerializer.Kinds.ToDictionary(kind => kind.Manifest, _ => new List<byte[]>());
        var random = new PCG(stream: 1, seed: 1);
        for (var draws = 0; draws < 100_000 && corpus.Values.Any(messages => messages.Count < MessagesPerKind); draws++)
        {
            var envelope = WireGen.Any.Generate(random, null, out _);
            var messages = corpus[_serializer.Manifest(envelope)];
            if (messages.Count < MessagesPerKind)
            {
                messages.Add(_serializer.ToBinary(envelope));
            }
        }

        Assert.All(corpus, kind => Assert.True(kind.Value.Count == MessagesPerKind, $"WireGen makes no {kind.Key}"));
        return corpus;
    }
}
