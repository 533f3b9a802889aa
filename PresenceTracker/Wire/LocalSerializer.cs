using System.Runtime.Serialization;
using Akka.Configuration;
using Akka.Serialization;

namespace PresenceTracker.Wire;

/// <summary>
/// Hands back as they are the messages that never leave a process. For tests, <c>akka.actor.serialize-messages = on</c> has Akka.NET
/// serialise whatever actors say to each other. What is exempt has the mark <see cref="INoSerializationVerificationNeeded"/>, which the
/// pure cores cannot give their inputs and effects.
/// </summary>
internal sealed class LocalSerializer(ExtendedActorSystem system) : Serializer(system)
{
    private const string Setting = "akka.actor.serializers.presence-local";

    [ThreadStatic]
    private static object? _message;

    public override int Identifier => PresenceSerializer.Number + 1;

    public override bool IncludeManifest => false;

    /// <summary>Registers it if the system verifies messages; in others nothing of it is there.</summary>
    public static void Register(ExtendedActorSystem system)
    {
        if (!system.Settings.SerializeAllMessages || system.Settings.Config.HasPath(Setting))
            return;

        var types = new[] { typeof(LocalSerializer).Assembly, typeof(Protocol.Presences.Meta).Assembly }
            .SelectMany(assembly => assembly.GetTypes())
            .Where(type =>
                type is { IsAbstract: false, ContainsGenericParameters: false }
                && !type.IsAssignableTo(typeof(INoSerializationVerificationNeeded))
            )
            // By which a misuse is told to its sender. With remoting Akka has a serializer for it, and that is taken.
            .Append(typeof(Status.Failure));
        system.Settings.InjectTopLevelFallback(
            ConfigurationFactory.ParseString(
                string.Join(
                    '\n',
                    [
                        $"{Setting} = \"{PresenceSerializer.NameOf(typeof(LocalSerializer))}\"",
                        "akka.actor.serialization-bindings {",
                        .. types.Select(type => $"\"{PresenceSerializer.NameOf(type)}\" = presence-local"),
                        "}",
                    ]
                )
            )
        );
    }

    public override byte[] ToBinary(object obj)
    {
        _message = obj;
        return [];
    }

    // Akka asks for it at once, on the same thread. A peer that names this serializer gets nothing.
    public override object FromBinary(byte[] bytes, Type type)
    {
        var message = _message
            ?? throw new SerializationException("The presence-local serializer does not accept messages from other processes.");
        _message = null;
        return message;
    }
}
