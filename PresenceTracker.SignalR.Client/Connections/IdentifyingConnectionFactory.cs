using System.Net;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>Adds the client's ID to the URL of each connection attempt, including SignalR's own.</summary>
/// <param name="canMove">Tells the server that the client can open a second connection when its node stops.</param>
internal sealed class IdentifyingConnectionFactory(IConnectionFactory inner, bool canMove) : IConnectionFactory
{
    private const string Parameter = "presence_client=";

    /// <summary>Null until the client has been created.</summary>
    public ClientIdentity? Identity { get; set; }

    /// <summary>False if the URL is signed, or the application opened the connection before it created the client.</summary>
    public bool HasIdentified { get; private set; }

    /// <summary>The URL of the latest attempt.</summary>
    public Uri? LastUrl { get; private set; }

    /// <summary>Whether the server pings the latest connection. False for long polling, and before this factory has opened one.</summary>
    public bool ReceivesPings { get; private set; }

    public ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        if (Identity is not { } identity || endpoint is not UriEndPoint { Uri: var url } || IsSigned(url))
            return OpenAsync(endpoint, cancellationToken);

        HasIdentified = true;
        if (!url.Query.Contains(Parameter, StringComparison.Ordinal))
        {
            var query = $"{url.Query}&{Parameter}{identity.NextAttempt()}{(canMove ? "&presence_move=true" : "")}";
            query += identity.IsStart ? "&presence_start=true" : "";
            endpoint = new UriEndPoint(new UriBuilder(url) { Query = query.TrimStart('?', '&') }.Uri);
        }

        return OpenAsync(endpoint, cancellationToken);
    }

    // Another parameter would invalidate the signature.
    private static bool IsSigned(Uri url) =>
        Regex.IsMatch(url.Query, @"[?&][\w-]*(sig|signature|hmac)=", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);

    private async ValueTask<ConnectionContext> OpenAsync(EndPoint endpoint, CancellationToken cancellationToken)
    {
        LastUrl = (endpoint as UriEndPoint)?.Uri;
        var connection = await inner.ConnectAsync(endpoint, cancellationToken).ConfigureAwait(false);
        ReceivesPings = connection.Features.Get<IConnectionInherentKeepAliveFeature>() is not { HasInherentKeepAlive: true };
        return connection;
    }
}
