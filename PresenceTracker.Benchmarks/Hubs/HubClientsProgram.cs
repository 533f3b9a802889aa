using System.Globalization;
using System.Text.Json;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Runs <see cref="HubClients"/> for a <see cref="HubClientsProcess"/>.</summary>
internal static class HubClientsProgram
{
    public const string Name = "hub-clients";

    public static void Run(string workloadJson, string portsJson)
    {
        var workload = JsonSerializer.Deserialize<HubWorkload>(workloadJson)!;
        var clients = new HubClients(workload, new ClientPlans(workload), JsonSerializer.Deserialize<int[]>(portsJson)!);
        while (Console.In.ReadLine() is { } request)
        {
            object response = request.Split(' ') switch
            {
                ["connect"] => clients.Connect(),
                ["start", var rate] => clients.MakeChangesUntil(
                    int.Parse(rate, CultureInfo.InvariantCulture),
                    Task.Run(Console.In.ReadLine)
                ),
                ["report"] => clients.TakeReport(),
                _ => throw new InvalidOperationException($"Unknown request '{request}'."),
            };
            Console.Out.WriteLine(JsonSerializer.Serialize(response));
        }
    }
}
