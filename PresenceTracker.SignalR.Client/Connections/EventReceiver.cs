using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Handles the presence events while they are parsed. SignalR runs handlers one at a time, so an application's handler that awaits a join
/// would otherwise block the list that the join needs. SignalR still raises each event: skip it if <c>HasHandled</c> is true.
/// </summary>
internal sealed class EventReceiver(IHubProtocol inner) : IHubProtocol
{
    private readonly ConcurrentDictionary<string, Action<object?[]>> _handlers = new(StringComparer.Ordinal);

    // The arguments of events that were handled here, and are still in SignalR's queue.
    private readonly ConditionalWeakTable<object?[], object> _handled = new();

    // After a stateful reconnect the server repeats messages, and only SignalR knows which are duplicates.
    private volatile bool _mayReceiveDuplicates;

    public string Name => inner.Name;

    public int Version => inner.Version;

    public TransferFormat TransferFormat => inner.TransferFormat;

    public void On(string name, Action<object?[]> handler) => _handlers[name] = handler;

    public bool HasHandled(object?[] arguments) => _handled.Remove(arguments);

    public void OnNewConnection() => _mayReceiveDuplicates = false;

    public bool IsVersionSupported(int version) => inner.IsVersionSupported(version);

    public void WriteMessage(HubMessage message, IBufferWriter<byte> output) => inner.WriteMessage(message, output);

    public ReadOnlyMemory<byte> GetMessageBytes(HubMessage message) => inner.GetMessageBytes(message);

    public bool TryParseMessage(ref ReadOnlySequence<byte> input, IInvocationBinder binder, [NotNullWhen(true)] out HubMessage? message)
    {
        if (!inner.TryParseMessage(ref input, binder, out message))
            return false;

        if (message is SequenceMessage)
            _mayReceiveDuplicates = true;
        else if (!_mayReceiveDuplicates && message is InvocationMessage call && _handlers.TryGetValue(call.Target, out var handler))
            Handle(handler, call.Arguments);
        return true;
    }

    private void Handle(Action<object?[]> handler, object?[] arguments)
    {
        try
        {
            handler(arguments);
            _handled.Add(arguments, handler);
        }
        catch (Exception)
        {
            // An exception here would close the connection. The malformed event fails again in SignalR's queue, which logs it.
        }
    }
}
