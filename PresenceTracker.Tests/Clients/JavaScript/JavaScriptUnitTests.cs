namespace PresenceTracker.Tests.Clients.JavaScript;

[Collection(BackgroundCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class JavaScriptUnitTests
{
    [NodeFact]
    [HasLongForm]
    public async Task The_npm_test_suite_passes()
    {
        await JavaScriptClient.BuiltAsync();

        // Skips the pretest build, which would rewrite files that other tests are loading.
        string[] npmTest = ["npm", "--prefix", JavaScriptClient.Folder, "test", "--ignore-scripts"];
        await ConsoleProcess.ExecuteWhenIdleAsync(["env", $"PRESENCE_SEEDS={Suite.SampleSize(200)}", .. npmTest]);
    }
}
