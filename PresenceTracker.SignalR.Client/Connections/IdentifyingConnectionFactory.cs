using System.Net;
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Connections.Client;
using Microsoft.AspNetCore.SignalR.Client;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>Adds the client's ID to the URL of each connection attempt, including SignalR's own.</summary>
internal sealed class IdentifyingConnectionFactory(IConnectionFactory inner, ClientIdentity identity, bool canMove) : IConnectionFactory
{
    private const string Parameter = "presence_client=";
    private const string Signature = @"[?&][\w-]*(sig|signature|hmac)=";

    /// <summary>False if the URL is signed, or the application opened the connection before it created the client.</summary>
    public bool HasIdentified { get; private set; }

    /// <returns>Null if the connection does not use HTTP, or SignalR has renamed its field.</returns>
    public static IdentifyingConnectionFactory? TryInstall(
        HubConnection connection,
        HttpConnectionOptions? http,
        ClientIdentity identity,
        bool canMove
    )
    {
        var field = typeof(HubConnection).GetField("_connectionFactory", BindingFlags.Instance | BindingFlags.NonPublic);
        if (http is null || field?.GetValue(connection) is not HttpConnectionFactory original)
            return null;

        // SignalR's factory rejects an endpoint that differs from this URL.
        http.Url = null;
        var factory = new IdentifyingConnectionFactory(original, identity, canMove);
        field.SetValue(connection, factory);
        return factory;
    }

    public ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        // Another parameter would invalidate the signature.
        if (
            endpoint is not UriEndPoint { Uri: var url }
            || Regex.IsMatch(url.Query, Signature, RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)
        )
            return inner.ConnectAsync(endpoint, cancellationToken);

        HasIdentified = true;
        if (!url.Query.Contains(Parameter, StringComparison.Ordinal))
        {
            var query = $"{url.Query}&{Parameter}{identity.NextAttempt()}{(canMove ? "&presence_move=true" : "")}";
            endpoint = new UriEndPoint(new UriBuilder(url) { Query = query.TrimStart('?', '&') }.Uri);
        }

        return inner.ConnectAsync(endpoint, cancellationToken);
    }
}
