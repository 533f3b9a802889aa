using System.Collections.Frozen;
using System.Runtime.CompilerServices;
using Akka.Configuration;
using Akka.Serialization;
using Google.Protobuf;
using PresenceTracker.AkkaCluster;
using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Removals;

namespace PresenceTracker.Wire;

/// <summary>
/// The serializer for all messages between nodes. It only creates the types in <see cref="Kinds"/>. An unknown, oversized or malformed
/// message causes a <see cref="WireFormatException"/>, for which Akka.Remote drops that message and keeps the connection.
/// </summary>
internal sealed class PresenceSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>The serializer id, which is part of the wire format and must not change. Akka.NET reserves 0 to 40.</summary>
    public const int Number = 4053;

    /// <summary>Every kind of message that can be sent or received.</summary>
    public static readonly ImmutableArray<MessageKind> Kinds =
    [
        .. GossipCodec.Kinds,
        .. HandshakeCodec.Kinds,
        .. ProbeCodec.Kinds,
        .. MembershipCodec.Kinds,
        .. LeaseCodec.Kinds,
        .. HandoverCodec.Kinds,
        .. RemovalCodec.Kinds,
        .. OverlayCodec.Kinds,
        .. BroadcastCodec.Kinds,
        .. DeliveryCodec.Kinds,
        .. TableCodec.Kinds,
        .. RoomCodec.Kinds,
        .. ClientCodec.Kinds,
        MessageKind.Of<PresenceNews, PresenceNews>("pn", NewsCodec.DecodePublished),
    ];

    private static readonly FrozenDictionary<string, MessageKind> ByManifest = Kinds.ToFrozenDictionary(kind => kind.Manifest);
    private static readonly FrozenDictionary<Type, string> Manifests = Kinds.ToFrozenDictionary(
        kind => kind.Message,
        kind => kind.Manifest
    );

    // Not "presence", because an application may use that name for its own serializer.
    private const string Name = "presence-tracker";

    // This state is kept per actor system, because Akka.NET can recreate its serializers.
    private static readonly ConditionalWeakTable<ExtendedActorSystem, StrongBox<long>> RefusedBySystem = [];
    private static readonly ConditionalWeakTable<ExtendedActorSystem, KnownSenders> SendersBySystem = [];

    private readonly StrongBox<long> _refused = RefusedBySystem.GetValue(system, _ => new StrongBox<long>());
    private readonly PresenceJsonSetup? _json = PresenceJsonSetup.Of(system);

    public override int Identifier => Number;

    /// <summary>The peers that can identify themselves by a hash.</summary>
    public KnownSenders Senders { get; } = SendersBySystem.GetValue(system, _ => new KnownSenders());

    /// <summary>The number of received messages that were rejected since the actor system started.</summary>
    public long Refused => Interlocked.Read(ref _refused.Value);

    /// <summary>
    /// Gets the serializer of a running actor system; the first caller registers it. It is registered through configuration, because Akka
    /// recreates all serializers from the configuration whenever an extension adds to it, as those of Akka.Cluster.Tools do.
    /// </summary>
    public static PresenceSerializer Of(ExtendedActorSystem system)
    {
        if (!system.Settings.Config.HasPath($"akka.actor.serializers.{Name}"))
        {
            Register<PresenceSerializer>(system, Name, Kinds.Select(kind => kind.Envelope).Distinct());
        }

        return (PresenceSerializer)system.Serialization.FindSerializerForType(typeof(GossipEnvelope));
    }

    public override string Manifest(object o) =>
        o switch
        {
            GossipEnvelope gossip => Manifests[gossip.Message.GetType()],
            MembershipEnvelope membership => Manifests[membership.Message.GetType()],
            LeaseEnvelope lease => Manifests[lease.Message.GetType()],
            OverlayEnvelope overlay => Manifests[overlay.Message.GetType()],
            BroadcastEnvelope broadcast => Manifests[broadcast.Message.GetType()],
            DeliveryEnvelope delivery => Manifests[delivery.Message.GetType()],
            TableEnvelope table => Manifests[table.Message.GetType()],
            RoomEnvelope room => Manifests[room.Message.GetType()],
            ClientEnvelope client => Manifests[client.Message.GetType()],
            PresenceNews => Manifests[typeof(PresenceNews)],
            _ => throw new WireFormatException($"{o.GetType()} is not part of the wire format"),
        };

    /// <exception cref="WireFormatException">The message exceeds <see cref="WireLimits.MessageBytesMax"/>.</exception>
    public override byte[] ToBinary(object obj)
    {
        var bytes = Encode(obj);
        if (bytes.Length > WireLimits.MessageBytesMax)
        {
            throw new WireFormatException($"a {Manifest(obj)} of {bytes.Length} bytes is longer than {WireLimits.MessageBytesMax}");
        }

        (obj as Envelope)?.Traffic?.CountSent(bytes.Length);
        return bytes;
    }

    /// <exception cref="WireFormatException">It is not a message of the tracker.</exception>
    public override object FromBinary(byte[] bytes, string? manifest)
    {
        try
        {
            var message = Decode(bytes, manifest);
            _json?.ApplyTo(EventsForApplication(message));
            (message as Envelope)?.Bytes = bytes.Length;
            return message;
        }
        catch (WireFormatException)
        {
            Interlocked.Increment(ref _refused.Value);
            throw;
        }
    }

    /// <summary>Adds a serializer to the system's configuration under the name, and binds the types to it.</summary>
    internal static void Register<TSerializer>(ExtendedActorSystem system, string name, IEnumerable<Type> types)
    {
        var serializer = $"akka.actor.serializers.{name} = \"{NameOf(typeof(TSerializer))}\"";
        var bindings = string.Join('\n', types.Select(type => $"\"{NameOf(type)}\" = {name}"));
        var hocon = $"{serializer}\nakka.actor.serialization-bindings {{\n{bindings}\n}}";
        system.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString(hocon));
    }

    internal static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    internal static byte[] Encode(object obj) =>
        obj switch
        {
            GossipEnvelope gossip => SenderCodec.Prepend(gossip.From, GossipCodec.Encode(gossip), gossip.AcceptsBriefEncoding),
            MembershipEnvelope membership => MembershipCodec.Encode(membership),
            LeaseEnvelope(var from, HandoverMessage message) => SenderCodec.Prepend(from, HandoverCodec.Encode(message)),
            LeaseEnvelope(var from, RemovalMessage message) => SenderCodec.Prepend(from, RemovalCodec.Encode(message)),
            LeaseEnvelope(var from, var message) => SenderCodec.Prepend(from, LeaseCodec.Encode(message)),
            OverlayEnvelope(var from, var message) => SenderCodec.Prepend(from, OverlayCodec.Encode(message, from)),
            BroadcastEnvelope(var from, var message) => SenderCodec.Prepend(from, BroadcastCodec.Encode(message, from)),
            DeliveryEnvelope(var from, var message) => SenderCodec.Prepend(from, DeliveryCodec.Encode(message)),
            TableEnvelope(var from, var message) => SenderCodec.Prepend(from, TableCodec.Encode(message)),
            RoomEnvelope(var from, var message) => SenderCodec.Prepend(from, RoomCodec.Encode(message)),
            ClientEnvelope client => ClientCodec.Encode(client).ToByteArray(),
            PresenceNews news => NewsCodec.Encode(news).ToByteArray(),
            _ => throw new WireFormatException($"{obj.GetType()} is not part of the wire format"),
        };

    // These events reach the application without passing through a shard, which applies the JSON options to all other presences.
    private static ImmutableArray<PresenceEvent> EventsForApplication(object message) =>
        message switch
        {
            PresenceNews news => news.Events,
            ClientEnvelope { Message: ClientMessage.News news } => news.Events,
            _ => [],
        };

    // Akka.NET passes an empty manifest as null.
    private object Decode(byte[] bytes, string? manifest)
    {
        // Check the length first, because it bounds all allocations during decoding.
        if (bytes.Length > WireLimits.MessageBytesMax)
        {
            throw new WireFormatException($"{bytes.Length} bytes, more than {WireLimits.MessageBytesMax}");
        }

        return ByManifest.TryGetValue(manifest ?? "", out var kind)
            ? kind.Decode(new FieldIndex(bytes), Senders)
            : throw new WireFormatException("an unknown message type");
    }
}
