using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>
/// Three servers with the backplane must behave like one. Two of them also use presence. The clients use JSON and MessagePack, and one uses
/// long polling.
/// </summary>
public sealed class BackplaneTests : WebServerTest
{
    private readonly List<HubServer> _servers = [];
    private readonly List<EchoClient> _clients = [];

    private EchoClient Ann => _clients[0];

    private EchoClient Bob => _clients[1];

    private EchoClient Cid => _clients[2];

    private EchoClient Dan => _clients[3];

    public override async Task InitializeAsync()
    {
        _servers.Add(DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane().AddPresence())));
        _servers.Add(DisposeAfterTest(await HubServer.StartAsync(_servers[0], signalR => signalR.AddPresence().AddPresenceBackplane())));
        _servers.Add(DisposeAfterTest(await HubServer.StartAsync(_servers[0], signalR => signalR.AddPresenceBackplane())));

        foreach (var server in _servers)
        {
            await Expect.UntilAsync(() => server.Tracker.Nodes.Count == 3, "all servers to know each other");
        }

        _clients.Add(DisposeAfterTest(await EchoClient.ConnectAsync(_servers[0], "json", "ann")));
        _clients.Add(DisposeAfterTest(await EchoClient.ConnectAsync(_servers[1], "messagepack", "bob")));
        _clients.Add(DisposeAfterTest(await EchoClient.ConnectAsync(_servers[2], "json", "cid", HttpTransportType.LongPolling)));
        _clients.Add(DisposeAfterTest(await EchoClient.ConnectAsync(_servers[2], "messagepack", "ann")));
    }

    // Each client asserts its exact sequence of messages, so the final broadcast exposes any misdelivered one.
    [Fact]
    public async Task Each_client_selector_reaches_exactly_its_recipients_on_all_servers()
    {
        await Ann.CallAsync("All", "to all");
        await AssertReceivedAsync("to all", Ann, Bob, Cid, Dan);
        await Ann.CallAsync("Others", "to others");
        await AssertReceivedAsync("to others", Bob, Cid, Dan);
        await Ann.CallAsync("AllExcept", "except", new[] { Bob.Id, Ann.Id });
        await AssertReceivedAsync("except", Cid, Dan);
        await Bob.CallAsync("Client", Cid.Id, "to one");
        await AssertReceivedAsync("to one", Cid);
        await Bob.CallAsync("ManyClients", new[] { Cid.Id, Bob.Id }, "to two");
        await AssertReceivedAsync("to two", Bob, Cid);
        await Cid.CallAsync("User", "ann", "to a user");
        await AssertReceivedAsync("to a user", Ann, Dan);
        await Cid.CallAsync("ManyUsers", new[] { "ann", null, "bob", "ann" }, "to users");
        await AssertReceivedAsync("to users", Ann, Bob, Dan);
        await _servers[2].Context.Clients.All.SendAsync("Echo", "from outside a hub");
        await AssertReceivedAsync("from outside a hub", Ann, Bob, Cid, Dan);
        await OpenAndCloseExtraTabAsync();
        await Cid.CallAsync("User", "ann", "to the rest of a user");
        await AssertReceivedAsync("to the rest of a user", Ann, Dan);
        await Ann.CallAsync("All", "end");
        await AssertReceivedAsync("end", Ann, Bob, Cid, Dan);
    }

    [Fact]
    public async Task Groups_span_servers_and_can_be_changed_from_each()
    {
        await Ann.CallAsync("Join", "red");
        await Bob.CallAsync("Join", "red");
        await Ann.CallAsync("Add", Cid.Id, "red");
        await Ann.CallAsync("Add", Cid.Id, "red");
        await Ann.CallAsync("Add", "nobody", "red");
        await Dan.CallAsync("Add", Ann.Id, "of the first server");
        await Bob.CallAsync("Group", "of the first server", "to the first");
        await AssertReceivedAsync("to the first", Ann);
        await Dan.CallAsync("Join", "blue");
        await Dan.CallAsync("Group", "red", "to red");
        await AssertReceivedAsync("to red", Ann, Bob, Cid);
        await Bob.CallAsync("OthersInGroup", "red", "to others in red");
        await AssertReceivedAsync("to others in red", Ann, Cid);
        await Bob.CallAsync("GroupExcept", "red", "except", new[] { Cid.Id, null });
        await AssertReceivedAsync("except", Ann, Bob);
        await Bob.CallAsync("ManyGroups", new[] { "red", "blue" }, "to both");
        await AssertReceivedAsync("to both", Ann, Bob, Cid, Dan);

        await Ann.CallAsync("Remove", Cid.Id, "red");
        await Ann.CallAsync("Remove", Dan.Id, "red");
        await Bob.Connection.StopAsync();
        await Dan.CallAsync("Group", "red", "after");
        await AssertReceivedAsync("after", Ann);
        await Ann.CallAsync("All", "end");
        await AssertReceivedAsync("end", Ann, Cid, Dan);
    }

    [Fact]
    public async Task A_group_member_receives_messages_from_any_server_as_soon_as_its_join_returns()
    {
        for (var i = 0; i < 100; i++)
        {
            await Cid.CallAsync("Join", $"group {i}");
            await _servers[i % 3].Context.Clients.Group($"group {i}").SendAsync("Echo", $"{i}");
            await Cid.ReceivesAsync($"{i}");
        }
    }

    [Fact]
    public async Task Messages_from_one_server_arrive_complete_and_in_order_and_are_encoded_once()
    {
        var texts = Enumerable.Range(0, 300).Select(i => i % 100 == 50 ? new string('x', 300_000) : $"{i}").ToArray();
        foreach (var text in texts)
        {
            await _servers[0].Context.Clients.All.SendAsync("Echo", text);
        }

        await AssertReceivedAllAsync(texts, Ann, Bob, Cid, Dan);
        Assert.Equal([texts.Length, 0, 0], _servers.Select(server => server.Json.Encoded.GetValueOrDefault("Echo")));
    }

    [Fact]
    public async Task A_failing_connection_does_not_block_delivery_to_its_group()
    {
        var (input, output) = (new Pipe(), new Pipe());
        await output.Writer.CompleteAsync();
        var failing = new HubConnectionContext(
            new DefaultConnectionContext("failing", new Duplex(input.Reader, output.Writer), new Duplex(output.Reader, input.Writer)),
            new HubConnectionContextOptions(),
            NullLoggerFactory.Instance
        )
        {
            Protocol = new JsonHubProtocol(),
        };
        await _servers[2].Connections.OnConnectedAsync(failing);
        await Ann.CallAsync("Add", "failing", "red");
        await Cid.CallAsync("Join", "red");
        await Dan.CallAsync("Join", "red");

        // Wait between the sends, because messages from different servers are not ordered.
        await Ann.CallAsync("Group", "red", "from another server");
        await AssertReceivedAsync("from another server", Cid, Dan);
        await Cid.CallAsync("Group", "red", "from its own");
        await AssertReceivedAsync("from its own", Cid, Dan);
        await Expect.UntilAsync(() => failing.ConnectionAborted.IsCancellationRequested, "the failing connection to be aborted");
    }

    /// <summary>A hub may announce a disconnect with that connection's canceled token. This must not abort the recipients.</summary>
    [Fact]
    public async Task A_send_with_a_canceled_token_is_delivered_and_closes_no_connection()
    {
        var cancelled = new CancellationToken(canceled: true);
        await _servers[2].Context.Clients.All.SendAsync("Echo", "ann has gone", cancelled);
        await _servers[2].Context.Clients.Client(Cid.Id).SendAsync("Echo", "to one", cancelled);

        await AssertReceivedAsync("ann has gone", Ann, Bob, Cid, Dan);
        await AssertReceivedAsync("to one", Cid);
        await Cid.CallAsync("All", "still here");
        await AssertReceivedAsync("still here", Ann, Bob, Cid, Dan);
    }

    [Fact]
    public async Task Client_invocations_report_results_errors_and_disconnects_across_servers()
    {
        foreach (var client in new[] { Ann, Bob, Cid })
        {
            client.Connection.On("Name", (string hello) => $"{hello} {client.Id}");
            client.Connection.On("Fail", new Func<int>(() => throw new InvalidOperationException("no")));
            client.Connection.On<int>("Wait", () => new TaskCompletionSource<int>().Task);
            var remote = _servers[0].Context.Clients.Client(client.Id);

            Assert.Equal($"hello {client.Id}", await remote.InvokeAsync<string>("Name", "hello", CancellationToken.None).InTime());
            Assert.Contains(
                "no",
                (await Assert.ThrowsAsync<HubException>(() => remote.InvokeAsync<int>("Fail", CancellationToken.None).InTime())).Message,
                StringComparison.Ordinal
            );
            await Assert.ThrowsAsync<HubException>(() => remote.InvokeAsync<int>("Name", "no number", CancellationToken.None).InTime());
            using var cancellation = new CancellationTokenSource();
            var cancelled = remote.InvokeAsync<int>("Wait", cancellation.Token);
            await cancellation.CancelAsync();
            Assert.Contains(
                "canceled",
                (await Assert.ThrowsAsync<HubException>(() => cancelled.InTime())).Message,
                StringComparison.Ordinal
            );
            var waiting = remote.InvokeAsync<int>("Wait", CancellationToken.None);
            await client.Connection.StopAsync();
            await Assert.ThrowsAsync<IOException>(() => waiting.InTime());
            await Assert.ThrowsAsync<IOException>(() => remote.InvokeAsync<int>("Wait", CancellationToken.None).InTime());
        }
    }

    [Fact]
    public async Task A_client_on_another_server_can_return_a_large_result()
    {
        Ann.Connection.On("Text", (int length) => new string('x', length));
        var ann = _servers[2].Context.Clients.Client(Ann.Id);

        Assert.Equal("xxx", await ann.InvokeAsync<string>("Text", 3, CancellationToken.None).InTime());
        Assert.Equal(1_100_000, (await ann.InvokeAsync<string>("Text", 1_100_000, CancellationToken.None).InTime()).Length);
    }

    [Fact]
    public async Task Stopping_a_server_fails_invocations_of_its_clients_and_leaves_other_servers_working()
    {
        Cid.Connection.On<int>("Wait", () => new TaskCompletionSource<int>().Task);
        var waiting = _servers[0].Context.Clients.Client(Cid.Id).InvokeAsync<int>("Wait", CancellationToken.None);

        await _servers[2].StopAsync().InTime();

        await Assert.ThrowsAsync<IOException>(() => waiting.InTime());
        await Ann.CallAsync("All", "still here");
        await AssertReceivedAsync("still here", Ann, Bob);
    }

    private async Task OpenAndCloseExtraTabAsync()
    {
        await using var tab = await EchoClient.ConnectAsync(_servers[0], user: "ann");
        var (id, answer) = (tab.Id, "");
        await tab.Connection.StopAsync();
        while (!answer.Contains("does not exist", StringComparison.Ordinal))
        {
            answer = (
                await Assert.ThrowsAsync<IOException>(() =>
                    _servers[0].Context.Clients.Client(id).InvokeAsync<int>("Wait", CancellationToken.None).InTime()
                )
            ).Message;
        }
    }

    private static Task AssertReceivedAsync(string text, params EchoClient[] clients) => AssertReceivedAllAsync([text], clients);

    private static async Task AssertReceivedAllAsync(string[] texts, params EchoClient[] clients)
    {
        foreach (var client in clients)
        {
            await client.ReceivesAsync(texts);
        }
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
