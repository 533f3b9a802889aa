using System.Globalization;
using System.Text.Json;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Runs <see cref="EdgeClients"/> for a <see cref="ClientsProcess"/>. Each request and each response is one line.</summary>
internal static class ClientsProgram
{
    public const string Name = "clients";

    /// <param name="arguments">The number of the first user, the number of users, and the URLs of the servers.</param>
    public static async Task RunAsync(string[] arguments)
    {
        Uri[] servers = [.. arguments[2..].Select(url => new Uri(url))];
        using var clients = new EdgeClients(servers, firstUser: Number(arguments[0]), count: Number(arguments[1]), ClientsProcess.RoomSize);
        using var end = new CancellationTokenSource();
        var heartbeats = clients.SendHeartbeatsAsync(end.Token);
        await Console.Out.WriteLineAsync();
        while (await Console.In.ReadLineAsync() is { } request)
        {
            object response = request.Split(' ') switch
            {
                ["join"] => await clients.JoinAsync(),
                ["update", var perSecond, var seconds] => (
                    await clients.UpdateAsync(Number(perSecond), TimeSpan.FromSeconds(Number(seconds)))
                ).All,
                ["gone"] => clients.Gone,
                _ => throw new InvalidOperationException($"Unknown request '{request}'."),
            };

            // A failed heartbeat means that a server has dropped a client, which invalidates the measurement.
            if (heartbeats.IsFaulted)
                await heartbeats;
            await Console.Out.WriteLineAsync(JsonSerializer.Serialize(response));
        }

        await end.CancelAsync();
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
