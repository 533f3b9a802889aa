using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Compatibility;

/// <summary>The client's side of <see cref="SignalRContractTests"/>.</summary>
internal static class SignalRContractProgram
{
    /// <summary>Connects with a URL, and with its own connection. It never completes if events wait behind its handler.</summary>
    public static async Task RunAsync(string url)
    {
        await using var built = new PresenceHubClient($"{url}?client=built", GetToken);
        built.Start();
        await new PresenceRoom(built, "lobby").JoinAsync("ann");

        var connection = new HubConnectionBuilder().WithUrl($"{url}?client=passed", http => http.AccessTokenProvider = GetToken).Build();
        await using var passed = new PresenceHubClient(connection);
        var listed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var room = new PresenceRoom(passed, "match");
        room.Changed += _ => listed.TrySetResult();
        connection.On("invited", async () =>
        {
            await room.WatchAsync();
            await listed.Task;
        });
        passed.Start();
        await new PresenceRoom(passed, "lobby").JoinAsync("bob");
        await listed.Task;
    }

    private static Task<string?> GetToken() => Task.FromResult<string?>("token");
}
