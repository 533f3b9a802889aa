using System.ComponentModel;
using System.Runtime.Serialization;
using Akka.Configuration;
using Akka.Serialization;

namespace PresenceTracker.Wire;

/// <summary>
/// A serializer that rejects every message, so that a peer cannot make this process create arbitrary objects. It replaces the Akka.NET
/// serializers that instantiate any type named in a message, such as the JSON serializer.
/// </summary>
/// <remarks>
/// Removing the bindings of those serializers is not enough, because Akka.NET selects a serializer by the id in the incoming message. The
/// configuration therefore maps their names, for example <c>json</c>, to this class. Messages with the JSON serializer's id, 1, reach this
/// class. Messages with the id of another replaced serializer fail because that id is no longer registered. This class uses a string
/// manifest so that Akka.NET does not resolve the named type, and load its assembly, before the message is rejected.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RefusingSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>
    /// Creates the serializer and ignores <paramref name="settings"/>. Akka.NET calls this constructor if the serializer that this class
    /// replaces has settings.
    /// </summary>
    public RefusingSerializer(ExtendedActorSystem system, Config settings)
        : this(system) => _ = settings;

    /// <summary>
    /// Returns 1, the id of Akka.NET's JSON serializer, so that incoming JSON messages reach this class and are rejected.
    /// </summary>
    public override int Identifier => 1;

    public override string Manifest(object o) => "";

    public override byte[] ToBinary(object obj) =>
        throw new SerializationException($"{obj.GetType()} is not a presence tracker message. This actor system sends no other messages.");

    public override object FromBinary(byte[] bytes, string manifest) =>
        throw new SerializationException(
            "Rejected a message that is not a presence tracker message. This actor system accepts no other messages."
        );
}
