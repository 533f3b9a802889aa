namespace PresenceTracker.EndToEndTests.Deployments;

public sealed class LateLeaseWriteTests
{
    [Theory]
    [InlineData("request", 1)]
    [InlineData("request", 2)]
    [InlineData("consumer", 1)]
    [InlineData("consumer", 2)]
    [InlineData("timer", 1)]
    [InlineData("timer", 2)]
    public async Task Work_that_writes_a_lease_succeeds_while_a_request_delays_the_shutdown(string writer, int nodes)
    {
        await using var peer = nodes == 1 ? null : await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0 });
        string[] seeds = peer is null ? [] : [$"--Presence:Seeds={peer.Tracker.Self.Address}"];
        await using var process = new ConsoleProcess(
            typeof(CheckoutProgram).Assembly.Location,
            [CheckoutProgram.Name, writer, "--urls=http://127.0.0.1:0", $"--Presence:NodePort={FreePorts.Take()}", .. seeds]
        );
        using var http = new HttpClient { BaseAddress = new Uri((await process.PrintsAsync($"^{nodes} nodes at (.+)$")).Groups[1].Value) };
        var checkout = http.PostAsync("checkout", content: null);
        await process.PrintsAsync("^charging$");

        process.Terminate();

        var printed = await process.ReadToEndAsync();
        await process.AssertCleanExitAsync();
        using var response = await checkout;
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Contains("written after the withdrawal", printed, StringComparison.Ordinal);
        Assert.DoesNotMatch("dead letter|Exception", printed);
    }
}
