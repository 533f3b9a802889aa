using System.Runtime.Serialization;
using Akka.Serialization;

namespace PresenceTracker.Wire;

/// <summary>
/// A pass-through serializer for messages that never leave the process. With <c>akka.actor.serialize-messages = on</c>, Akka.NET
/// serializes local messages too. The protocol's types cannot opt out with <see cref="INoSerializationVerificationNeeded"/>, because
/// their assembly does not reference Akka.NET.
/// </summary>
internal sealed class LocalSerializer(ExtendedActorSystem system) : Serializer(system)
{
    private const string Name = "presence-local";

    [ThreadStatic]
    private static object? _message;

    public override int Identifier => PresenceSerializer.Number + 1;

    public override bool IncludeManifest => false;

    /// <summary>Registers this serializer, but only if the system has <c>serialize-messages</c> enabled.</summary>
    public static void Register(ExtendedActorSystem system)
    {
        if (!system.Settings.SerializeAllMessages || system.Settings.Config.HasPath($"akka.actor.serializers.{Name}"))
            return;

        var types = new[] { typeof(LocalSerializer).Assembly, typeof(Protocol.Presences.Meta).Assembly }
            .SelectMany(assembly => assembly.GetTypes())
            .Where(type =>
                type is { IsAbstract: false, ContainsGenericParameters: false }
                && !type.IsAssignableTo(typeof(INoSerializationVerificationNeeded))
            )
            // The gateway replies with this type on errors. With remoting, Akka.Remote's own binding for it takes priority.
            .Append(typeof(Status.Failure));
        PresenceSerializer.Register<LocalSerializer>(system, Name, types);
    }

    public override byte[] ToBinary(object obj)
    {
        _message = obj;
        return [];
    }

    // Akka.NET calls this right after ToBinary, on the same thread. For a message from a peer, nothing is stored, so it throws.
    public override object FromBinary(byte[] bytes, Type type)
    {
        var message = _message
            ?? throw new SerializationException("The presence-local serializer does not accept messages from other processes.");
        _message = null;
        return message;
    }
}
