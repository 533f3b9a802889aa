using PresenceTracker.Tests.Host;

namespace PresenceTracker.Tests.Clients;

/// <summary>Runs the scenarios of <c>clients/js/test/support/real-server.js</c> against real Hosts.</summary>
[Trait(Suite.Name, Suite.Integration)]
public sealed class JavaScriptRecoveryTests(ITestOutputHelper output)
{
    // Without a leave grace, every reconnect shows as a leave.
    private static readonly string[] HostArguments = ["--jwt-secret", TestJwts.Secret, "--leave-grace", "0s"];

    [NodeFact]
    public Task The_client_converges_after_random_calls_and_faults() => RunOnCurrentHostAsync("model");

    [NodeFact]
    public async Task The_client_converges_and_survives_a_token_expiry_on_a_server_of_0_3()
    {
        using var release = HostFolder.OfRelease("0.3.0");
        var options = new HostProcessOptions(FreePorts.Take(), FreePorts.Take(), [], HostArguments) { Program = release.Program };
        await using var host = HostProcess.Launch(options);
        await host.ReadyAsync();

        await Task.WhenAll(RunAsync(host.Hub, "model", "0.3.0"), RunAsync(host.Hub, "expire"));
    }

    [NodeFact]
    public Task A_token_renewal_loses_no_message_and_causes_no_leave() => RenewAsync(renewals: 1, tokenSeconds: 7, endpointSeconds: 0);

    [LongFact]
    public Task Five_renewals_with_a_slow_token_endpoint_lose_no_message_and_cause_no_leave() =>
        RenewAsync(renewals: 5, tokenSeconds: 10, endpointSeconds: 4);

    private Task RenewAsync(int renewals, int tokenSeconds, int endpointSeconds) =>
        MachineStalls.RetryAsync(output, TimeSpan.FromSeconds(2), () =>
            RunOnCurrentHostAsync("renew", $"{renewals}", $"{tokenSeconds}", $"{endpointSeconds}")
        );

    private async Task RunOnCurrentHostAsync(params string[] scenario)
    {
        await using var host = await HostNode.StartAsync(HostArguments);
        await RunAsync(host.Hub, scenario);
    }

    private async Task RunAsync(Uri hub, params string[] scenario)
    {
        await JavaScriptClient.BuiltAsync();
        var script = JavaScriptClient.SupportFile("real-server.js");
        output.WriteLine(await ConsoleProcess.ExecuteAsync("node", [script, hub.ToString(), TestJwts.Secret, .. scenario]));
    }
}
