using System.Globalization;

namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>
/// Runs unmodified third-party clients against two Host processes. Each script has its own assertions, and prints RESTART to have a Host
/// killed and restarted.
/// </summary>
public sealed class ForeignClientTests(ITestOutputHelper output)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [NodeFact]
    public Task Phoenix_clients_have_the_same_list_as_the_server() => RunScriptAsync("phoenix.mjs");

    [Fact]
    public Task Supabase_realtime_js_clients_have_the_same_list_as_the_server() => RunScriptAsync("supabase.mjs", "@supabase/realtime-js");

    [NodeFact]
    public Task Supabase_js_clients_have_the_same_list_as_the_server() => RunScriptAsync("supabase.mjs", "@supabase/supabase-js");

    [NodeFact]
    public Task SignalR_clients_with_automatic_reconnect_have_the_same_list_as_the_server() => RunScriptAsync("signalr.mjs");

    [NodeFact]
    public Task Every_client_lists_users_with_unusual_keys() => RunScriptAsync("names.mjs");

    private async Task RunScriptAsync(string program, params string[] arguments)
    {
        await ThirdPartyClients.InstalledAsync();
        await using var cluster = await HostCluster.StartAsync(2);
        try
        {
            await RunScriptAsync(program, arguments, cluster);
        }
        finally
        {
            output.WriteLine(string.Join('\n', cluster.Logs));
        }
    }

    private static async Task RunScriptAsync(string program, string[] arguments, HostCluster cluster)
    {
        await using var client = new ConsoleProcess(
            "node",
            [Path.Combine(ThirdPartyClients.Folder, program), .. cluster.Hosts.Select(host => host.Origin), .. arguments]
        );
        while (await client.PrintsAsync("^(?:RESTART (\\d)|passed)$", WaitTimeout) is { Groups: [_, { Success: true } number] })
        {
            var host = cluster.Hosts[int.Parse(number.Value, CultureInfo.InvariantCulture)];
            await host.KillAsync();
            await cluster.RestartAsync(host);
            await cluster.ReadyAsync();
            await client.WriteLineAsync("restarted");
        }

        await client.AssertCleanExitAsync();
    }
}
