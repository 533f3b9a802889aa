using System.Threading.Channels;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Host;
using static PresenceTracker.Tests.Clients.Connections.TokenScenario;

namespace PresenceTracker.EndToEndTests.Clients;

public sealed class TokenExpiryTests : WebServerTest
{
    [Fact]
    public async Task Rooms_messages_friends_and_token_expiry_work_with_a_Host_that_cannot_renew_tokens()
    {
        await using var host = await HostNode.StartAsync("--jwt-secret", TestJwts.Secret, "--leave-grace", "0s");
        host.Services.GetRequiredService<IOptions<PresenceHubOptions>>().Value.RenewTokensInPlace = false;
        var expired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var client = new PresenceHubClient($"{host.Hub}", () => Token(expired.Task.IsCompleted ? 600 : 4));
        client.Disconnected += error =>
        {
            if ((error as HubException)?.GetErrorCode() == PresenceErrorCodes.TokenExpired)
                expired.TrySetResult();
        };
        var room = new PresenceRoom(client, Room);
        var messages = Channel.CreateUnbounded<string>();
        room.MessageReceived += message => messages.Writer.TryWrite(message.Name);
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

        await JavaScriptClient.BuiltAsync();
        await ConsoleProcess.ExecuteAsync("node", JavaScriptClient.SupportFile("real-server.js"), $"{host.Hub}", TestJwts.Secret, "expire");
    }
}
