using System.Security.Cryptography;
using System.Text;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>Names the channel on which nodes exchange a hub's backplane messages.</summary>
internal static class HubName
{
    private const int LengthMax = 200;

    /// <returns>A name based on the hub's type. A type name that is too long for a channel, such as a generic one, is hashed.</returns>
    public static string Of(Type hub)
    {
        var name = hub.ToString();
        return "hub:"
            + (Encoding.UTF8.GetByteCount(name) <= LengthMax ? name : Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(name))));
    }
}
