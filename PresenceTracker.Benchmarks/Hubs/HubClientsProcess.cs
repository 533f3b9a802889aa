using System.Text.Json;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary><see cref="HubClients"/> in a child process.</summary>
internal sealed class HubClientsProcess(HubWorkload workload, HubServers servers) : LoadProcess(CommandFor(workload, servers.HttpPorts))
{
    public HubWorkload Workload => workload;

    /// <summary>The rate of the next changes.</summary>
    public int ChangesPerSecond { get; set; } = workload.ChangesPerSecond;

    /// <inheritdoc cref="HubClients.Connect"/>
    public Task<TimeSpan> ConnectAsync() => AskAsync<TimeSpan>("connect");

    /// <summary>Makes changes until <paramref name="stop"/> completes, and waits until all have been delivered.</summary>
    /// <returns>The CPU time that the servers used meanwhile.</returns>
    public async Task<TimeSpan> MakeChangesUntilAsync(Task stop)
    {
        var before = servers.ProcessorTime;
        await WriteAsync($"start {ChangesPerSecond}");
        await stop;
        await AskAsync<int>("stop");
        return servers.ProcessorTime - before;
    }

    /// <inheritdoc cref="HubClients.TakeReport"/>
    public Task<DeliveryReport> TakeReportAsync() => AskAsync<DeliveryReport>("report");

    private static ProcessStartInfo CommandFor(HubWorkload workload, IEnumerable<int> ports)
    {
        var command = Command([HubClientsProgram.Name, JsonSerializer.Serialize(workload), JsonSerializer.Serialize(ports)], core: null);

        // One thread reads all sockets, without handing each read to the thread pool. Windows ignores these settings.
        command.Environment["DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS"] = "1";
        command.Environment["DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT"] = "1";
        return command;
    }
}
