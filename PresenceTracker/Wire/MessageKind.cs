namespace PresenceTracker.Wire;

/// <summary>A kind of message on the wire. Each codec lists its kinds, and <see cref="PresenceSerializer"/> decodes no others.</summary>
/// <param name="Manifest">The kind's name on the wire. Never reuse one for another kind.</param>
/// <param name="Message">The protocol's type for the message, which has the same name in presence.proto.</param>
/// <param name="Envelope">The type in which Akka.NET sends the message.</param>
/// <param name="Decode">Returns the message in its envelope.</param>
internal sealed record MessageKind(string Manifest, Type Message, Type Envelope, FieldIndex.Decoder<KnownSenders, object> Decode)
{
    public static MessageKind Of<TMessage, TEnvelope>(string manifest, FieldIndex.Decoder<TEnvelope> decode)
        where TEnvelope : class => new(manifest, typeof(TMessage), typeof(TEnvelope), (in fields, _) => decode(fields));
}
