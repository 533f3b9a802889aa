using System.Reflection;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Connections.Client;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Gets the parts of a connection that the application has built. This is the package's only use of SignalR's private members. A field is
/// used only if both its name and its type are as expected, and the client works without each of them.
/// </summary>
internal static class HubConnectionInternals
{
    /// <param name="findField">Lets a test simulate another version of SignalR.</param>
    public static ConnectionParts PartsOf(HubConnection connection, Func<string, FieldInfo?>? findField = null)
    {
        if (connection is null)
            throw new ArgumentNullException(nameof(connection));

        findField ??= name => typeof(HubConnection).GetField(name, BindingFlags.Instance | BindingFlags.NonPublic);
        var missing = new List<string>();

        // Without the services, the client supports only JSON, reconnects to renew a token, and cannot time out the token callback.
        var services = Find<IServiceProvider>("_serviceProvider")?.GetValue(connection) as IServiceProvider;

        // Without this wrapper, the client sends its ID in a call instead of the URL. It needs the options in the services.
        IdentifyingConnectionFactory? factory = null;
        var factoryField = Find<IConnectionFactory>("_connectionFactory");
        if (services is not null && factoryField?.GetValue(connection) is HttpConnectionFactory http)
            factoryField.SetValue(connection, factory = new(http, canMove: false));

        // Without these wrappers, the client's events wait behind the application's event handlers, and only SignalR notices silence.
        EventReceiver? events = null;
        TrafficMonitor? traffic = null;
        var protocolField = Find<IHubProtocol>("_protocol");
        if (protocolField?.GetValue(connection) is IHubProtocol protocol)
        {
            traffic = new(protocol);
            events = new(traffic);
            protocolField.SetValue(connection, events);
        }

        return new(connection, services, factory, events, traffic, missing);

        FieldInfo? Find<T>(string name)
        {
            if (findField(name) is { } field && field.FieldType == typeof(T))
                return field;

            missing.Add(name);
            return null;
        }
    }
}
