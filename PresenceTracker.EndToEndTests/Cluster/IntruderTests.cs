using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Remote.Transport.DotNetty;

namespace PresenceTracker.EndToEndTests.Cluster;

/// <summary>Unauthorized clients and nodes repeatedly connect to a running cluster that uses TLS and a token.</summary>
public sealed class IntruderTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Topic = "room:1";
    private const string Quiet = "akka { stdout-loglevel = OFF, loggers = [] }";
    private const string Token = "presence.token = \"a secret of the cluster\"";
    private const string WrongToken = "presence.token = \"another secret, as long\"";

    private static readonly TimeSpan ConnectInterval = TimeSpan.FromMilliseconds(100);

    private readonly TestAuthority _authority = new();
    private readonly TestAuthority _other = new();
    private readonly List<Func<Task>> _cleanups = [];
    private readonly CancellationTokenSource _stop = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_cleanups.Select(end => end()));
        _authority.Dispose();
        _other.Dispose();
        _stop.Dispose();
    }

    [Fact]
    public Task No_intruder_joins_or_crashes_a_node_and_changes_still_propagate() => RunWithIntrudersAsync(members: 2, changes: 50);

    /// <summary>A 99th percentile needs far more samples than the short test takes.</summary>
    [Fact]
    public Task A_thousand_changes_reach_three_nodes_while_intruders_connect() => RunWithIntrudersAsync(members: 3, changes: 1_000);

    private async Task RunWithIntrudersAsync(int members, int changes)
    {
        await using var cluster = await ProcessCluster.StartAsync(members, $"{Token}\n{_authority.Settings()}");
        await Task.WhenAll(cluster.Nodes.Select(node => node.AskAsync(it => it.Subscribe(Topic))));
        await MeasureP99Async(cluster, "warm", count: 50);
        var baseline = await MeasureP99Async(cluster, "calm", changes);

        string[] targets = [.. cluster.Nodes.Select(node => node.Address)];
        var intruders = StartIntruders(targets);
        var untrusted = StartUntrustedNodes(targets);
        var wrongTokenNode = Start($"{WrongToken}\n{_authority.Settings()}", targets);
        var withIntruders = await MeasureP99Async(cluster, "besieged", changes);
        await _stop.CancelAsync();
        var attempts = await Task.WhenAll(intruders);

        var refused = await Assert.ThrowsAsync<ClusterMismatchException>(() => wrongTokenNode.Tracker.Ready.InTime());
        Assert.Equal(
            "the token is set to another value in the cluster, but set on this node (option: presence.token)",
            refused.Reason[(refused.Reason.IndexOf(": ", StringComparison.Ordinal) + 2)..]
        );
        Assert.All(untrusted, tracker => Assert.Single(tracker.Nodes));
        Assert.All(attempts, count => Assert.True(count > 0, $"each intruder must have connected: {string.Join(", ", attempts)}"));
        foreach (var node in cluster.Nodes)
        {
            Assert.False(node.HasExited);
            Assert.Equal(targets.Order(), (await node.AskAsync(it => it.Nodes())).Select(seen => seen.Address).Order());
            Assert.DoesNotContain("secret", node.Log, StringComparison.Ordinal);
        }

        var ratio = withIntruders / baseline;
        Figures.Print(
            output,
            $"intruders: p99 of {changes} changes between {members} processes with TLS {baseline.TotalMilliseconds:F1} ms, and "
                + $"{withIntruders.TotalMilliseconds:F1} ms "
                + $"({ratio:F2} times) while {string.Join(", ", attempts)} connections without a certificate, with HTTP and with "
                + $"noise came, and 3 nodes tried to join"
        );
    }

    /// <returns>The p99 of the time from a change until all other nodes have reported it.</returns>
    private static async Task<TimeSpan> MeasureP99Async(ProcessCluster cluster, string prefix, int count)
    {
        var times = new List<TimeSpan>();
        for (var change = 0; change < count; change++)
        {
            var (key, writer) = ($"{prefix}-{change}", change % cluster.Nodes.Count);
            times.Add(await cluster.MeasurePropagationAsync(Topic, key, writer));
            await cluster.Nodes[writer].AskAsync(it => it.Untrack(Topic, key));
        }

        times.Sort();
        return times[(int)(0.99 * (count - 1))];
    }

    /// <summary>Starts three clients: TLS without a certificate, plain HTTP, and random bytes.</summary>
    private List<Task<int>> StartIntruders(string[] targets) => [ConnectRepeatedlyAsync(targets, async (stream, cancellation) =>
            {
                await using var tls = new SslStream(stream, leaveInnerStreamOpen: true, (_, _, _, _) => true);
                await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "localhost" }, cancellation);
                await tls.WriteAsync("hello"u8.ToArray(), cancellation);
                await tls.ReadAtLeastAsync(new byte[1], 1, throwOnEndOfStream: false, cancellation);
            }), ConnectRepeatedlyAsync(targets, async (stream, cancellation) =>
            {
                await stream.WriteAsync("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray(), cancellation);
                await stream.ReadAtLeastAsync(new byte[1], 1, throwOnEndOfStream: false, cancellation);
            }), ConnectRepeatedlyAsync(targets, async (stream, cancellation) =>
            {
                var noise = new byte[10_000];
                new Random(1).NextBytes(noise);
                await stream.WriteAsync(noise, cancellation);
                await stream.ReadAtLeastAsync(new byte[1], 1, throwOnEndOfStream: false, cancellation);
            })];

    /// <returns>The number of connections made.</returns>
    private async Task<int> ConnectRepeatedlyAsync(string[] targets, Func<NetworkStream, CancellationToken, Task> send)
    {
        using var pace = new PeriodicTimer(ConnectInterval);
        var attempts = 0;
        try
        {
            do
            {
                var target = targets[attempts % targets.Length].Split(':');
                using var client = new TcpClient();
                await client.ConnectAsync(target[0], int.Parse(target[1], System.Globalization.CultureInfo.InvariantCulture));
                attempts++;
                try
                {
                    await send(client.GetStream(), _stop.Token);
                }
                catch (Exception refused) when (refused is IOException or AuthenticationException)
                {
                    // The node is expected to reject the connection.
                }
            } while (await pace.WaitForNextTickAsync(_stop.Token));
        }
        catch (OperationCanceledException)
        {
            // The measurement is over.
        }

        return attempts;
    }

    /// <summary>
    /// Starts two nodes with the right token: one without TLS, and one that trusts any peer but has a certificate from another CA.
    /// </summary>
    private List<Tracker> StartUntrustedNodes(string[] targets)
    {
        var certificate = _other.Sign(DateTimeOffset.UtcNow.AddDays(1));
        var system = TestAuthority.CreateSystem(
            $"{Seeds(targets)}\n{Token}\nakka.remote.dot-netty.tcp.enable-ssl = on",
            new DotNettySslSetup(certificate, suppressValidation: true)
        );
        _cleanups.Add(system.Terminate);
        return [PresenceTrackerExtension.For(system).Tracker, Start(Token, targets).Tracker];
    }

    private PresenceNode Start(string hocon, string[] targets)
    {
        var node = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Hocon = $"{Quiet}\n{Seeds(targets)}\n{hocon}" });
        _cleanups.Add(async () => await node.DisposeAsync());
        return node;
    }

    private static string Seeds(string[] targets) => $"presence.seeds = {JsonSerializer.Serialize(targets)}";
}
