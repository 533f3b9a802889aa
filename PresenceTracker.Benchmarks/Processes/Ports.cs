using System.Net;
using System.Net.Sockets;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Finds a free port for a server whose port must be known before it starts.</summary>
internal static class Ports
{
    public static int Free()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }
}
