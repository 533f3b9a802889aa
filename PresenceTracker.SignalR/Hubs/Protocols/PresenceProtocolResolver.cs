using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Hubs.Protocols;

/// <summary>Adapts the application's hub protocols to presence.</summary>
/// <param name="bytesMax">The hub's <see cref="HubOptions.MaximumReceiveMessageSize"/>.</param>
internal sealed class PresenceProtocolResolver(IHubProtocolResolver inner, Type hubType, long? bytesMax) : IHubProtocolResolver
{
    public IReadOnlyList<IHubProtocol> AllProtocols => inner.AllProtocols;

    public IHubProtocol? GetProtocol(string protocolName, IReadOnlyList<string>? supportedProtocols)
    {
        var protocol = inner.GetProtocol(protocolName, supportedProtocols) switch
        {
            { Name: MessagePackProtocol.ProtocolName } found => Decorate(new MessagePackProtocol(found)),
            { Name: "json" } found => Decorate(found),
            var other => other,
        };
        if (protocol is null || !hubType.IsAssignableTo(typeof(PresenceHub)))
            return protocol;

        var redacting = new TokenRedactingProtocol(protocol);
        return protocol is LimitReportingProtocol ? new UpdateMergingProtocol(redacting) : redacting;
    }

    private LimitReportingProtocol Decorate(IHubProtocol protocol) => new(new ProbeProtocol(protocol), bytesMax);
}
