namespace PresenceTracker.Wire;

/// <summary>A kind of message on the wire. Each codec lists its kinds, and <see cref="PresenceSerializer"/> decodes no others.</summary>
/// <param name="Manifest">The kind's name on the wire. Never reuse one for another kind.</param>
/// <param name="Message">The protocol's type for the message, which has the same name in presence.proto.</param>
/// <param name="Decode">Returns the message in its <see cref="Envelope"/>, if it has one.</param>
internal sealed record MessageKind(string Manifest, Type Message, FieldIndex.Decoder<KnownSenders, object> Decode)
{
    public static MessageKind Of<TMessage>(string manifest, FieldIndex.Decoder<object> decode) =>
        new(manifest, typeof(TMessage), (in fields, _) => decode(fields));
}
