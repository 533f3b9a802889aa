using System.Net.Sockets;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// Allocates ports that must be known before a node starts, or that are still contacted after their listener has ended. They are below the
/// ephemeral range, so no other test and no outgoing connection takes them in the meantime. Everything else binds port 0.
/// </summary>
internal static class FreePorts
{
    private const int First = 20_000;
    private const int Last = 32_000;

    private static int _next = First + Random.Shared.Next(Last - First);

    public static int Take()
    {
        for (var tried = First; tried < Last; tried++)
        {
            var port = First + (Interlocked.Increment(ref _next) % (Last - First));
            if (IsFree(port))
            {
                return port;
            }
        }

        throw new InvalidOperationException($"no port from {First} to {Last} is free");
    }

    /// <returns>The first of the given number of consecutive ports.</returns>
    public static int TakeRange(int count)
    {
        var range = new List<int>();
        while (range.Count < count)
        {
            var port = Take();
            if (range.Count > 0 && range[^1] + 1 != port)
            {
                range.Clear();
            }

            range.Add(port);
        }

        return range[0];
    }

    private static bool IsFree(int port)
    {
        // Bind without listening. A child process of another test can briefly inherit this socket, and a listening one would block the
        // port.
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
