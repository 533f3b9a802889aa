using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Hubs.Calls;

namespace PresenceTracker.SignalR.Hubs.Protocols;

/// <summary>
/// Lets SignalR reject a probe without throwing an exception, as its binder does for an unknown method. Every idle client sends probes, so
/// those exceptions would flood the application's metrics and its debugger.
/// </summary>
internal sealed class ProbeProtocol(IHubProtocol inner) : HubProtocolDecorator(inner)
{
    private ProbeBinder? _binder;

    public override bool TryParseMessage(
        ref ReadOnlySequence<byte> input,
        IInvocationBinder binder,
        [NotNullWhen(true)] out HubMessage? message
    )
    {
        if (_binder?.Inner != binder)
            _binder = new(binder);
        return Inner.TryParseMessage(ref input, _binder!, out message);
    }

    private sealed class ProbeBinder(IInvocationBinder inner) : IInvocationBinder
    {
        public IInvocationBinder Inner => inner;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) =>
            methodName == PresenceMethods.Probe ? [] : inner.GetParameterTypes(methodName);

        public Type GetReturnType(string invocationId) => inner.GetReturnType(invocationId);

        public Type GetStreamItemType(string streamId) => inner.GetStreamItemType(streamId);

        public string? GetTarget(ReadOnlySpan<byte> utf8Bytes) => inner.GetTarget(utf8Bytes);
    }
}
