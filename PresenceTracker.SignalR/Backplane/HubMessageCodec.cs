using System.Buffers;
using Google.Protobuf;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Backplane.Schema;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>Serializes a hub message on the sending node, once for each protocol that the hub supports.</summary>
internal sealed class HubMessageCodec(IHubProtocolResolver resolver, IList<string>? supported)
{
    private readonly List<IHubProtocol> _protocols =
    [
        .. resolver.AllProtocols.Where(protocol =>
            supported is null || supported.Contains(protocol.Name, StringComparer.OrdinalIgnoreCase)
        ),
    ];

    /// <exception cref="LimitExceededException">The encodings together are too large to be sent to another node.</exception>
    public List<EncodedMessage> Encode(HubMessage message)
    {
        var encoded = _protocols.ConvertAll(protocol => Encode(protocol, message));
        var (bytes, max) = (encoded.Sum(one => (long)one.Content.Length), NodeChannel.MessageBytesMax);
        if (bytes <= max)
            return encoded;

        throw new LimitExceededException("hub message", $"{bytes} bytes", $"at most {max} bytes in all hub protocols together", "none")
        {
            Code = PresenceErrorCode.TooLarge,
        };
    }

    public static EncodedMessage Encode(IHubProtocol protocol, HubMessage message) =>
        new() { Protocol = protocol.Name, Content = UnsafeByteOperations.UnsafeWrap(protocol.GetMessageBytes(message)) };

    /// <returns>
    /// The index of the protocol's encoding. If the sending node lacks that protocol, returns 0; SignalR then fails to write the message
    /// and closes the connection.
    /// </returns>
    public static int IndexOf(IHubProtocol protocol, IList<EncodedMessage> encoded)
    {
        var index = encoded.Count - 1;
        while (index > 0 && encoded[index].Protocol != protocol.Name)
            index--;
        return index;
    }

    /// <summary>Reads the result of a client of another node.</summary>
    /// <returns>Null if this node does not support that protocol.</returns>
    public CompletionMessage? Decode(EncodedMessage completion, Type type)
    {
        var content = new ReadOnlySequence<byte>(completion.Content.Memory);
        var protocol = _protocols.Find(candidate => candidate.Name == completion.Protocol);
        return protocol?.TryParseMessage(ref content, new ResultBinder(type), out var message) == true
            ? message as CompletionMessage
            : null;
    }

    private sealed class ResultBinder(Type type) : IInvocationBinder
    {
        public Type GetReturnType(string invocationId) => type;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) =>
            throw new InvalidOperationException("This binder only reads results.");

        public Type GetStreamItemType(string streamId) => throw new InvalidOperationException("This binder only reads results.");
    }
}
