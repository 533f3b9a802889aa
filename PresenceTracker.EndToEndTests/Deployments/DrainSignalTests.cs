using PresenceTracker.EndToEndTests.AkkaNet;

namespace PresenceTracker.EndToEndTests.Deployments;

public sealed class DrainSignalTests
{
    [Fact]
    public async Task Workers_run_during_the_drain_after_SIGTERM_and_only_Ctrl_C_cuts_it_short()
    {
        await using var peer = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0 });
        await using var app = new ConsoleProcess(typeof(NotesProgram).Assembly.Location, NotesProgram.Name, peer.Tracker.Self.Address);
        var hub = (await app.PrintsAsync("^hub (.+)$")).Groups[1].Value;
        using var client = await RawHubSocket.ConnectAsync(new Uri($"{hub}?presence_move=true"));
        await client.InvokeAsync("Save", "before");
        await app.PrintsAsync("^saved before$");

        app.Terminate();
        await app.PrintsAsync("Draining 1 connections");
        app.Terminate();
        while (!Assert.IsType<string>(await client.ReadRecordAsync()).Contains("presence_move", StringComparison.Ordinal)) { }
        await client.InvokeAsync("Save", "during");
        await app.PrintsAsync("^saved during$");

        app.Interrupt();
        await app.PrintsAsync("Draining ended .* because it was interrupted");
        client.Dispose();
        await app.AssertCleanExitAsync();
    }
}
