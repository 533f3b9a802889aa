using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>Runs the scenarios of <c>clients/js/test/support/real-server.js</c> against real Hosts.</summary>
public sealed class JavaScriptRecoveryTests(ITestOutputHelper output)
{
    // Without a leave grace, every reconnect shows as a leave.
    private static readonly string[] HostArguments = ["--jwt-secret", TestJwts.Secret, "--leave-grace", "0s"];

    [NodeFact]
    public Task The_client_converges_after_random_calls_and_faults() => RunOnCurrentHostAsync("model");

    [Fact]
    public async Task The_client_converges_on_a_server_of_the_previous_release()
    {
        using var release = HostFolder.OfRelease(Releases.Previous);
        var options = new HostProcessOptions(HostArguments) { Program = release.Program };
        await using var host = await HostProcess.StartAsync(options);

        await RunAsync(host.Hub, "model");
    }

    [NodeFact]
    public Task A_token_renewal_loses_no_message_and_causes_no_leave() => RenewAsync(renewals: 1, tokenSeconds: 14, endpointSeconds: 0);

    [NodeFact]
    public Task Views_work_with_a_thousand_GUIDs_and_with_names_that_are_special_in_JavaScript() => RunOnCurrentHostAsync("longLists");

    [NodeFact]
    public async Task Adding_a_list_to_a_count_only_join_shows_other_users_no_leave()
    {
        // Batching could hide a leave that a join follows closely.
        await using var host = await HostNode.StartAsync([.. HostArguments, "--hub-diff-window-per-connection", "0s"]);
        await RunAsync(host.Hub, "addList");
    }

    [NodeFact]
    public Task An_invisible_user_joins_updates_and_sends_without_appearing_in_their_own_list() => RunOnCurrentHostAsync("invisible");

    [NodeFact]
    public async Task A_client_stops_when_a_newer_login_replaces_it_and_can_be_started_again()
    {
        string[] oneSession = ["--hub-connections-per-key-max", "1", "--hub-connections-per-key-policy", "close-oldest"];
        await using var host = await HostNode.StartAsync([.. HostArguments, .. oneSession]);
        await RunAsync(host.Hub, "replaced");
    }

    [Fact]
    public Task Five_renewals_with_a_slow_token_endpoint_lose_no_message_and_cause_no_leave() =>
        RenewAsync(renewals: 5, tokenSeconds: 15, endpointSeconds: 4);

    private Task RenewAsync(int renewals, int tokenSeconds, int endpointSeconds) =>
        RunOnCurrentHostAsync("renew", $"{renewals}", $"{tokenSeconds}", $"{endpointSeconds}");

    private async Task RunOnCurrentHostAsync(params string[] scenario)
    {
        await using var host = await HostNode.StartAsync(HostArguments);
        await RunAsync(host.Hub, scenario);
    }

    private async Task RunAsync(Uri hub, params string[] scenario)
    {
        await JavaScriptClient.BuiltAsync();
        var script = JavaScriptClient.SupportFile("real-server.js");
        string[] node = ["node", script, hub.ToString(), TestJwts.Secret, .. scenario];
        output.WriteLine(await ConsoleProcess.ExecuteAsync("env", [.. ReplaySeed.ForChildProcess, .. node]));
    }
}
