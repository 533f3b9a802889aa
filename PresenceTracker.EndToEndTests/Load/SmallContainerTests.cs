using PresenceTracker.Benchmarks.Processes;
using PresenceTracker.Tests.SignalR.Sending;
using ClientTransport = PresenceTracker.Tests.SignalR.Sending.Transport;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A Host with default options and a quarter of a CPU, whose clients send more updates than it can publish.</summary>
public sealed class SmallContainerTests(ITestOutputHelper output)
{
    // That is 6,000 updates per second. A quarter of a fast CPU publishes about 1,800.
    private const int Clients = 900;
    private const int Rounds = 200;

    // The CPU limit needs Linux, which this program indicates.
    [ProgramFact("taskset", "util-linux")]
    public async Task No_user_goes_offline_in_a_peak_and_the_busy_metas_arrive_less_often()
    {
        await using var peer = await PresenceNode.StartAsync(new() { NodePort = 0 });
        var variables = new Dictionary<string, string> { ["DOTNET_PROCESSOR_COUNT"] = "1" };
        await using var host = await HostProcess.StartAsync(
            new HostProcessOptions("--seeds", peer.Tracker.Self.Address) { Variables = variables }
        );
        await using var room = await CheckedSubscription.SubscribeAsync(peer.Tracker, RoomOf(0));
        List<Listener> clients = [];
        var reading = Task.CompletedTask;
        try
        {
            while (clients.Count < Clients)
                clients.Add(await Listener.OpenAsync(host.Url, ClientTransport.Hub, [RoomOf(clients.Count)], key: $"u{clients.Count}"));
            reading = Task.WhenAll(clients.Select(client => client.ReadUntilAsync("the end of the test")));
            CpuQuota.Apply(host.ProcessId, cpus: 0.25);

            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(150));
            for (var round = 1; round <= Rounds && await pace.WaitForNextTickAsync(); round++)
                await Task.WhenAll(clients.Select((client, number) => client.CallAsync("Update", RoomOf(number), new { round })));

            var took = await Eventually.HoldsAsync("the last metas", TimeSpan.FromMinutes(1), () =>
                Task.FromResult(Enumerable.Range(0, Clients).All(HasLastMeta) ? null : "an earlier meta")
            );
            var updates = room.Events.Count(seen => seen.Kind == "Updated") / 10;
            output.WriteLine($"[figure] {updates} of {Rounds} updates were published, the last ones after {took.TotalSeconds:f1} s");
            Assert.DoesNotContain(room.Events, seen => seen.Kind == "Left");
            Assert.InRange(updates, 1, Rounds / 2);
            Assert.Contains("This node is overloaded", host.Log, StringComparison.Ordinal);
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
            await Record.ExceptionAsync(() => reading);
        }

        bool HasLastMeta(int number) => peer.Tracker.GetByKey($"u{number}") is [var only] && $"{only.Meta}" == $$"""{"round":{{Rounds}}}""";
    }

    private static string RoomOf(int client) => $"room-{client / 10}";
}
