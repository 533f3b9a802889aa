using System.Threading.Channels;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Host;
using static PresenceTracker.Tests.Clients.Connections.TokenScenario;

namespace PresenceTracker.EndToEndTests.Upgrades;

public sealed class OlderHostClientTests : WebServerTest
{
    [Fact]
    public async Task Rooms_messages_friends_and_token_expiry_work_with_a_Host_of_0_3()
    {
        using var release = HostFolder.OfRelease("0.3.0");
        var options = new HostProcessOptions("--jwt-secret", TestJwts.Secret);
        await using var host = await HostProcess.StartAsync(options with { Program = release.Program });
        var expired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var client = new PresenceHubClient($"{host.Hub}", () => Token(expired.Task.IsCompleted ? 600 : 4));
        client.Disconnected += error =>
        {
            if ((error as HubException)?.GetErrorCode() == PresenceErrorCodes.TokenExpired)
                expired.TrySetResult();
        };
        var room = new PresenceRoom(client, Room);
        var messages = Channel.CreateUnbounded<string>();
        room.Said += message => messages.Writer.TryWrite(message.Name);
        client.Friends.Add("ann");
        client.Start();
        await room.JoinAsync().InTime();

        await expired.Task.InTime();
        await client.RenewTokenAsync().InTime();
        await Expect.UntilAsync(() => client.Friends.Status == PresenceSubscriptionStatus.Active, "the friends list to resume");
        await room.UpdateAsync(new { n = 2 }).InTime();
        await room.SendAsync("hello").InTime();

        Assert.Equal("hello", await messages.Reader.ReadAsync().AsTask().InTime());
        await Expect.UntilAsync(() => room.Keys.ContainsKey("ann") && client.Friends.Online.Contains("ann"), "ann to be listed");

        // That release has neither TrackPresence nor views.
        await room.LeaveAsync().InTime();
        await room.TrackAsync().InTime();
        using var page = client.WatchPage(Room, offset: 0, limit: 1);
        var unsupported = await Assert.ThrowsAsync<HubException>(() => page.WaitUntilActiveAsync().InTime());
        Assert.Contains("does not support views", unsupported.Message, StringComparison.Ordinal);
    }
}
