using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Hubs.Clients;

/// <summary>Reads a client's ID from the hub URL or from a call. The ID survives reconnects, and differs between devices.</summary>
internal static class HubClientIds
{
    /// <summary>Closes the connection if its request has a malformed ID.</summary>
    public static void ReadFromRequest(HubClient client, Type hubType)
    {
        if (client.Connection.GetHttpContext()?.Request.Query["presence_client"] is not { Count: > 0 } values)
            return;

        try
        {
            Identify(client, hubType, values.ToString());
        }
        catch (PresenceRefusedException invalid)
        {
            client.RejectUrl(Refusal.Of(invalid));
        }
    }

    /// <exception cref="PresenceRefusedException">The text is malformed, or the connection has another ID.</exception>
    public static async Task IdentifyOpenConnectionAsync(HubClient client, Type hubType, string text)
    {
        if (!Identify(client, hubType, text))
            return;

        // The ID is new to this connection, so its existing presences (a slot for each topic) are tracked again, now with the ID.
        var slots = client.Session.Driver.Read(core => core.Slots.Keys.Where(slot => slot.Kind == SlotKind.Topic).ToList());
        await Task.WhenAll(slots.Select(slot => client.Session.CallAsync(slot, new ResumeCall()))).ConfigureAwait(false);
    }

    private static bool Identify(HubClient client, Type hubType, string text)
    {
        // The route and not the path, which a client could vary to pass many devices off as one. Azure SignalR Service has no route.
        var route = (client.Connection.GetHttpContext()?.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText;
        return client.Session.Logins.Identify(ClientIdentity.Parse(text, $"{hubType.Name} {route}"));
    }
}
