using PresenceTracker.Tests.Clients.Gateway;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>Programs written against each release build unchanged with the current packages, and still work.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class ReleasedSamplesTests(PackageFolder packages, ClusterOfOne cluster) : IClassFixture<ClusterOfOne>
{
    public static TheoryData<string> Versions => [.. Releases.WithSamples];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task The_samples_of_a_release_build_without_warnings_and_run(string version)
    {
        var programs = await packages.ProgramsAsync();
        await using var chat = programs.Start($"{version}/samples/ChatServer", "--urls", "http://127.0.0.1:0");
        await using var game = programs.Start($"{version}/samples/GameServer");
        await using var outside = programs.Start($"{version}/samples/ClusterGameServer", cluster.Tracker.Self.Address);
        await game.PrintsAsync(@"\+ player-\w+ joined at level \d");
        await outside.PrintsAsync(@"\+ player-\w+");

        var url = (await chat.PrintsAsync(@"^Chat on (\S+), node \S+")).Groups[1].Value;
        await using var alice = new HubConnectionBuilder().WithUrl($"{url}/chat").Build();
        var received = new TaskCompletionSource<string>();
        alice.On<string, string>("said", (name, text) => received.TrySetResult($"{name}: {text}"));
        await alice.StartAsync().InTime();
        await alice.InvokeAsync("Enter", "lobby", "alice", "phone").InTime();
        await alice.InvokeAsync("Say", "hello").InTime();
        Assert.Equal("alice: hello", await received.Task.InTime());
    }
}
