namespace PresenceTracker.EndToEndTests.Clients;

public sealed class JavaScriptUnitTests
{
    [NodeFact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task The_npm_test_suite_passes()
    {
        await JavaScriptClient.BuiltAsync();

        // Skips the pretest build, which has just run.
        string[] npmTest = ["npm", "--prefix", JavaScriptClient.Folder, "test", "--ignore-scripts"];
        await ConsoleProcess.ExecuteAsync("env", [$"PRESENCE_SEEDS={Suite.SampleSize(200)}", .. ReplaySeed.ForChildProcess, .. npmTest]);
    }
}
