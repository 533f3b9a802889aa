namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Phoenix Channels clients in rooms of ten, in a child process.</summary>
internal sealed class ClientsProcess(ProcessStartInfo start) : LoadProcess(start)
{
    public const int RoomSize = 10;

    /// <summary>Starts the process. The clients do not connect until <see cref="JoinAsync"/>.</summary>
    /// <param name="servers">The members of each room are spread evenly over these.</param>
    /// <param name="firstUser">A multiple of <see cref="RoomSize"/>, as is <paramref name="count"/>.</param>
    /// <param name="core">The only CPU core to run on; null for all.</param>
    public static async Task<ClientsProcess> StartAsync(IEnumerable<HubProcess> servers, int firstUser, int count, int? core = null)
    {
        var urls = servers.Select(server => server.Url.ToString());
        var clients = new ClientsProcess(Command([ClientsProgram.Name, $"{firstUser}", $"{count}", .. urls], core));
        await clients.ReadAsync();
        return clients;
    }

    /// <inheritdoc cref="EdgeClients.JoinAsync"/>
    public Task<TimeSpan> JoinAsync() => AskAsync<TimeSpan>("join");

    /// <inheritdoc cref="EdgeClients.UpdateAsync"/>
    public async Task<Times> UpdateAsync(int perSecond, int seconds) => new(await AskAsync<double[]>($"update {perSecond} {seconds}"));

    /// <inheritdoc cref="EdgeClients.Gone"/>
    public Task<long> GoneAsync() => AskAsync<long>("gone");
}
