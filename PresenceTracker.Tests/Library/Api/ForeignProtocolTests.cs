using System.Net.Sockets;
using Akka.Event;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>What a node logs when the other end of a connection is not a node.</summary>
public sealed class ForeignProtocolTests
{
    /// <summary>A load balancer may probe the port every second.</summary>
    [Theory]
    [InlineData(true, "Rejected incoming connection from ")]
    [InlineData(false, "Closed a connection from 127.0.0.1 that is not using the Akka protocol")]
    public async Task Connections_with_a_foreign_protocol_cause_one_warning(bool hasTls, string warning)
    {
        using var authority = new TestAuthority();
        var log = new RecordingLoggerProvider("Akka.Remote");
        using var host = NodeHost.Build(
            options => (options.ClusterName, options.Hocon) = ("noise", hasTls ? authority.Settings() : null),
            services => services.AddSingleton<ILoggerProvider>(log)
        );
        await host.StartAsync();
        var address = IPEndPoint.Parse(host.Services.GetRequiredService<Tracker>().Self.Address);

        foreach (var bytes in InvalidFrames("GET / HTTP/1.1\r\n\r\n"u8))
        {
            using var client = new TcpClient();
            await client.ConnectAsync(address);
            await SendAndWaitForCloseAsync(client, bytes);
        }

        await WaitForLogAsync(host, log);

        AssertOneWarning(log, warning);
        await host.StopAsync().InTime();
    }

    /// <summary>The node retries about every second, as it does when another program has taken the port of a lost node.</summary>
    [Fact]
    public async Task A_seed_that_is_an_HTTP_port_causes_one_warning()
    {
        var port = FreePorts.Take();
        using var server = new TcpListener(IPAddress.Loopback, port);
        server.Start();
        var log = new RecordingLoggerProvider("Akka.Remote");
        using var host = NodeHost.Build(
            options => options.Seeds.Add($"{server.LocalEndpoint}"),
            services => services.AddSingleton<ILoggerProvider>(log)
        );
        var start = host.StartAsync();

        // Some programs reset the connection without an answer.
        using (var client = await AcceptHandshakeAsync(server).InTime())
            client.Client.Close(timeout: 0);
        foreach (var bytes in InvalidFrames("HTTP/1.1 400 Bad Request\r\n\r\n"u8))
        {
            using var client = await AcceptHandshakeAsync(server).InTime();
            await SendAndWaitForCloseAsync(client, bytes);
        }

        await start.InTime();
        await WaitForLogAsync(host, log);

        AssertOneWarning(log, $"Closed a connection to {server.LocalEndpoint} that is not using the Akka protocol");
        Assert.Single(log.Entries, entry => entry.Level > LogLevel.Debug && entry.Text.Contains($":{port}", StringComparison.Ordinal));
        await host.StopAsync().InTime();
    }

    // Without TLS, the first four bytes are read as a frame length. Here it is too large or negative.
    private static byte[][] InvalidFrames(ReadOnlySpan<byte> text) => [text.ToArray(), text.ToArray(), [0xFF, 0xFF, 0xFF, 0xFF, 0]];

    // Skips the connections that only check whether the port is open.
    private static async Task<TcpClient> AcceptHandshakeAsync(TcpListener server)
    {
        while (true)
        {
            var client = await server.AcceptTcpClientAsync();
            try
            {
                if (await client.GetStream().ReadAsync(new byte[1]) > 0)
                    return client;
            }
            catch (IOException)
            {
                // A check that timed out resets its connection.
            }

            client.Dispose();
        }
    }

    private static async Task SendAndWaitForCloseAsync(TcpClient client, byte[] bytes)
    {
        await client.GetStream().WriteAsync(bytes);

        // The node closes the connection after logging. Unread data turns that into a reset, which is ignored here.
        await Record.ExceptionAsync(() => client.GetStream().CopyToAsync(Stream.Null).InTime());
    }

    private static async Task WaitForLogAsync(IHost host, RecordingLoggerProvider log)
    {
        Logging.GetLogger(host.Services.GetRequiredService<PresenceNode>().System, "remoting").Info("the end");
        while (!(await log.NextAsync()).Text.EndsWith("the end", StringComparison.Ordinal))
        {
            // Skip the earlier entries.
        }
    }

    private static void AssertOneWarning(RecordingLoggerProvider log, string warning)
    {
        var entry = Assert.Single(log.Entries, entry => entry.Level >= LogLevel.Warning);
        Assert.Equal((LogLevel.Warning, null), (entry.Level, entry.Exception));
        Assert.Contains(warning, entry.Text, StringComparison.Ordinal);
    }
}
