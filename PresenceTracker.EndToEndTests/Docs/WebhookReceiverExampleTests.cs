using PresenceTracker.Tests.Docs;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Docs;

public sealed class WebhookReceiverExampleTests
{
    [ProgramFact("python3", "python3")]
    public async Task Receiver_in_the_guide_follows_joins_leaves_and_a_reset_and_rejects_unsigned_requests()
    {
        var script = Example.All.Single(example =>
            example.Page.EndsWith("webhooks.md", StringComparison.Ordinal) && example.Language == "python"
        );
        await using var receiver = new ConsoleProcess(
            "env",
            $"PRESENCE_WEBHOOK_SECRET={WebhookBackend.Secret}",
            "python3",
            "-c",
            script.Text,
            "0"
        );
        var url = (await receiver.PrintsAsync("http://.*")).Value;
        string[] arguments = ["--webhook-url", url, "--webhook-secret", WebhookBackend.Secret];
        using var http = new HttpClient();

        await using (var first = await HostNode.StartAsync(arguments))
        {
            await first.PutAsync("room:1", "ann");
            await first.PutAsync("room:1", "bob");
            await first.Tracker.UntrackKeyAsync("room:1", "ann");
            await ShowsOnlyAsync("bob");
        }

        await using var second = await HostNode.StartAsync(arguments);
        await second.PutAsync("room:1", "cat");
        await ShowsOnlyAsync("cat");
        using var unsigned = await http.PostAsync(url, new StringContent("{}"));
        Assert.Equal(401, (int)unsigned.StatusCode);

        Task ShowsOnlyAsync(string key) =>
            Eventually.HoldsAsync($"only {key} to be online", Expect.WaitTimeout, async () =>
                await http.GetStringAsync(url) is var online && online == $"""[["room:1", "{key}"]]""" ? null : online
            );
    }
}
