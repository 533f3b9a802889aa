using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>Observes what SignalR does not report: pings, parts of a large message, and the application's calls. Thread-safe.</summary>
internal sealed class TrafficMonitor(IHubProtocol inner) : IHubProtocol
{
    // The keys are invocation IDs.
    private readonly ConcurrentDictionary<string, bool> _pendingCalls = new(StringComparer.Ordinal);
    private int _receiveCount;

    public string Name => inner.Name;

    public int Version => inner.Version;

    public TransferFormat TransferFormat => inner.TransferFormat;

    /// <summary>Changes whenever data arrives.</summary>
    public int ReceiveCount => Volatile.Read(ref _receiveCount);

    /// <summary>The number of calls and streams that have not completed, including the client's own.</summary>
    public int PendingCalls => _pendingCalls.Count;

    public void OnClosed() => _pendingCalls.Clear();

    public bool IsVersionSupported(int version) => inner.IsVersionSupported(version);

    public void WriteMessage(HubMessage message, IBufferWriter<byte> output)
    {
        inner.WriteMessage(message, output);
        OnSending(message);
    }

    public ReadOnlyMemory<byte> GetMessageBytes(HubMessage message)
    {
        var bytes = inner.GetMessageBytes(message);
        OnSending(message);
        return bytes;
    }

    // SignalR calls this after every read, even if the message is still incomplete.
    public bool TryParseMessage(ref ReadOnlySequence<byte> input, IInvocationBinder binder, [NotNullWhen(true)] out HubMessage? message)
    {
        Interlocked.Increment(ref _receiveCount);
        if (!inner.TryParseMessage(ref input, binder, out message))
            return false;

        if (message is CompletionMessage { InvocationId: { } id })
            _pendingCalls.TryRemove(id, out _);
        return true;
    }

    private void OnSending(HubMessage message)
    {
        if (message is HubMethodInvocationMessage { InvocationId: { } id })
            _pendingCalls[id] = true;
    }
}
