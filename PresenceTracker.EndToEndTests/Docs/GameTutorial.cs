namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>Follows the steps of the game-server tutorial, and checks the output that the page promises.</summary>
internal static class GameTutorial
{
    /// <param name="start">Starts the tutorial's program with these arguments.</param>
    public static async Task FollowAsync(Func<string[], ConsoleProcess> start)
    {
        var port = FreePorts.Take();
        await using var ann = start(["ann", "bob", $"{port}"]);
        await using var bob = StartBob();
        await ann.PrintsAsync("^bob is InLobby$");

        await bob.WriteLineAsync("play");
        await ann.PrintsAllAsync(["^bob is InMatch$", "^match:1 1/2, match:2 0/2$"]);

        await bob.WriteLineAsync("hide");
        await ann.PrintsAsync("^bob is offline$");
        await bob.WriteLineAsync("show");
        await ann.PrintsAsync("^bob is InMatch$");

        await using var secondBob = StartBob();
        await bob.PrintsAsync("^bob logged in elsewhere$");
        Assert.Equal("bob is InLobby", (await ann.PrintsAsync("^bob is (InLobby|offline)$")).Value);
        await bob.AssertCleanExitAsync();

        await secondBob.KillAsync();
        await ann.PrintsAsync("^bob is offline$");

        ConsoleProcess StartBob() => start(["bob", "ann", $"{FreePorts.Take()}", $"127.0.0.1:{port}"]);
    }
}
