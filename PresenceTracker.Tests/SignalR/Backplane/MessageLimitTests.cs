using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Messages;

namespace PresenceTracker.Tests.SignalR.Backplane;

[Trait(Suite.Name, Suite.Slow)]
public sealed class MessageLimitTests : WebServerTest
{
    [Fact]
    public async Task A_payload_of_16_MiB_arrives_and_a_message_or_result_above_the_limit_fails()
    {
        var first = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = DisposeAfterTest(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        var bob = DisposeAfterTest(await EchoClient.ConnectAsync(second, "messagepack"));
        var tooLong = new string('x', NodeChannel.MessageBytesMax);

        var rejected = await Assert.ThrowsAsync<LimitExceededException>(() =>
            first.Context.Clients.All.SendAsync("Echo", tooLong[..(tooLong.Length / 2)])
        );
        Assert.Equal(PresenceErrorCode.TooLarge, rejected.Code);

        var largest = tooLong[..(16 * 1024 * 1024)];
        await first.Context.Clients.All.SendAsync("Echo", largest).InTime();
        await bob.ReceivesAsync(largest);

        // A real client would spend seconds on a result of this size.
        var (input, output) = (new Pipe(), new Pipe());
        var transport = new DefaultConnectionContext(
            "raw",
            new Duplex(input.Reader, output.Writer),
            new Duplex(output.Reader, input.Writer)
        );
        await second.Connections.OnConnectedAsync(new(transport, new(), NullLoggerFactory.Instance) { Protocol = new JsonHubProtocol() });
        var call = first.Context.Clients.Client("raw").InvokeAsync<string>("Text", CancellationToken.None);
        var invocation = JsonNode.Parse((await output.Reader.ReadAsync().AsTask().InTime()).Buffer.ToArray().AsSpan(..^1))!;
        await second.Connections.SetConnectionResultAsync(
            "raw",
            CompletionMessage.WithResult((string)invocation["invocationId"]!, tooLong)
        );

        var failed = await Assert.ThrowsAsync<HubException>(() => call.InTime());
        Assert.Contains("exceeds the backplane's limit", failed.Message, StringComparison.Ordinal);
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
