using Akka.Serialization;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>A message that is sent with exactly this serializer id, manifest and content.</summary>
public sealed record RawMessage(int SerializerId, string Manifest, byte[] Bytes);

/// <summary>
/// Sends a <see cref="RawMessage"/> under any serializer id. This works because Akka.NET reads the id right after the bytes, on the
/// same thread.
/// </summary>
public sealed class RawSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    [ThreadStatic]
    private static int _number;

    public override int Identifier => _number == 0 ? 9_000 : _number;

    public override string Manifest(object o) => ((RawMessage)o).Manifest;

    public override byte[] ToBinary(object obj)
    {
        var message = (RawMessage)obj;
        _number = message.SerializerId;
        return message.Bytes;
    }

    public override object FromBinary(byte[] bytes, string manifest) => throw new NotSupportedException();
}
