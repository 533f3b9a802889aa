using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.Tests.Support;

/// <summary>The JSON hub protocol, with a count of the messages that it encodes.</summary>
internal sealed class CountingProtocol : IHubProtocol
{
    private readonly JsonHubProtocol _json = new();

    /// <summary>The number of encodings, by message name.</summary>
    public ConcurrentDictionary<string, int> Encoded { get; } = new();

    /// <summary>Called with the name of each message, before it is encoded.</summary>
    public Action<string>? Encoding { get; init; }

    public string Name => _json.Name;

    public int Version => _json.Version;

    public TransferFormat TransferFormat => _json.TransferFormat;

    public bool IsVersionSupported(int version) => _json.IsVersionSupported(version);

    public ReadOnlyMemory<byte> GetMessageBytes(HubMessage message)
    {
        Count(message);
        return _json.GetMessageBytes(message);
    }

    public void WriteMessage(HubMessage message, IBufferWriter<byte> output)
    {
        Count(message);
        _json.WriteMessage(message, output);
    }

    public bool TryParseMessage(ref ReadOnlySequence<byte> input, IInvocationBinder binder, [NotNullWhen(true)] out HubMessage? message) =>
        _json.TryParseMessage(ref input, binder, out message);

    private void Count(HubMessage message)
    {
        if (message is InvocationMessage invocation)
        {
            Encoding?.Invoke(invocation.Target);
            Encoded.AddOrUpdate(invocation.Target, 1, (_, count) => count + 1);
        }
    }
}
