using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Hubs.Protocols;

/// <summary>A hub protocol that changes the messages that another protocol reads or writes.</summary>
internal abstract class HubProtocolDecorator(IHubProtocol inner) : IHubProtocol
{
    public IHubProtocol Inner => inner;

    public string Name => inner.Name;

    public int Version => inner.Version;

    public TransferFormat TransferFormat => inner.TransferFormat;

    public bool IsVersionSupported(int version) => inner.IsVersionSupported(version);

    public virtual void WriteMessage(HubMessage message, IBufferWriter<byte> output) => inner.WriteMessage(BeforeWrite(message), output);

    public ReadOnlyMemory<byte> GetMessageBytes(HubMessage message) => inner.GetMessageBytes(BeforeWrite(message));

    public abstract bool TryParseMessage(
        ref ReadOnlySequence<byte> input,
        IInvocationBinder binder,
        [NotNullWhen(true)] out HubMessage? message
    );

    protected virtual HubMessage BeforeWrite(HubMessage message) => message;
}
