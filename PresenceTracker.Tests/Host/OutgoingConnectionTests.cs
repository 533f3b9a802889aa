using Microsoft.AspNetCore.Http;

namespace PresenceTracker.Tests.Host;

/// <summary>When a name moves to another server, the open connections still lead to the previous one.</summary>
public sealed class OutgoingConnectionTests : WebServerTest
{
    private readonly ConcurrentQueue<(string Connection, string Body)> _accepted = new();

    [Theory]
    [InlineData(404)]
    [InlineData(503)]
    public async Task A_healthy_receiver_keeps_its_connection_and_a_retry_uses_a_new_one(int status)
    {
        var stale = new ConcurrentDictionary<string, int>();
        var receiver = DisposeAfterTest(
            await LoopbackServer.StartAsync(async context =>
            {
                using var body = new StreamReader(context.Request.Body);
                var text = await body.ReadToEndAsync();
                context.Response.StatusCode = stale.GetValueOrDefault(context.Connection.Id, StatusCodes.Status200OK);
                if (context.Response.StatusCode == StatusCodes.Status200OK)
                    _accepted.Enqueue((context.Connection.Id, text));
            })
        );
        var host = DisposeAfterTest(await HostNode.StartAsync("--webhook-url", receiver.Origin, "--webhook-secret", WebhookBackend.Secret));
        var before = await DeliverAsync(host, "ann");
        Assert.Equal(before, await DeliverAsync(host, "bob"));

        stale[before] = status;
        var after = await DeliverAsync(host, "cat");

        Assert.NotEqual(before, after);
        Assert.Equal(after, await DeliverAsync(host, "dan"));
    }

    [Fact]
    public async Task A_failed_fetch_of_token_keys_is_retried_on_a_new_connection()
    {
        var connections = new ConcurrentQueue<string>();
        var issuer = DisposeAfterTest(
            await LoopbackServer.StartAsync(context =>
            {
                connections.Enqueue(context.Connection.Id);
                context.Response.StatusCode = StatusCodes.Status404NotFound;
                return Task.CompletedTask;
            })
        );

        DisposeAfterTest(await HostNode.StartAsync("--jwt-issuer", issuer.Origin, "--jwt-audience", "chat"));

        await Expect.UntilAsync(() => connections.Count >= 2, "a second request");
        Assert.Distinct(connections);
    }

    /// <returns>The connection on which the key's join was accepted.</returns>
    private async Task<string> DeliverAsync(HostNode host, string key)
    {
        await host.Tracker.TrackAsync("room", key, Owner.Connection(key));
        await Expect.UntilAsync(() => Connections().Any(), $"the join of {key}");
        return Connections().First();

        IEnumerable<string> Connections() =>
            _accepted.Where(request => request.Body.Contains($"\"{key}\"", StringComparison.Ordinal)).Select(request => request.Connection);
    }
}
