using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

public sealed class CallbackDiscoveryTests
{
    [Fact]
    public async Task Nodes_find_each_other_through_a_shared_table_that_has_an_invalid_row()
    {
        var table = new ConcurrentDictionary<string, bool> { ["no port"] = true };
        var log = new RecordingLoggerProvider("PresenceTracker.Discovery");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        var options = new PresenceTrackerOptions
        {
            NodePort = 0,
            LoggerFactory = loggers,
            DiscoveryCallback = (self, _) =>
            {
                table[self] = true;
                return Task.FromResult<IEnumerable<string>>(table.Keys);
            },
        };

        await using var first = PresenceNode.Start(options);
        await using var second = PresenceNode.Start(options);

        await Expect.UntilAsync(() => first.Tracker.Nodes.Count == 2 && second.Tracker.Nodes.Count == 2, "one cluster");
        Assert.Contains("DiscoveryCallback: invalid address", (await log.NextAsync()).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_callback_that_throws_yields_a_warning_and_no_result()
    {
        var discovery = new CallbackDiscovery(
            (_, _) => throw new IOException("No database."),
            new("127.0.0.1:1", 2, new FakeTimeProvider())
        );

        var result = await discovery.PollAsync(CancellationToken.None).InTime();

        Assert.Null(result.Addresses);
        Assert.Equal("it threw IOException: No database.", Assert.Single(result.Faults).Detail);
    }

    [Fact]
    public async Task An_endless_result_is_truncated_at_the_limit()
    {
        var endless = Enumerable.InfiniteSequence(1, 1).Select(port => $" LocalHost:{port} ");
        var discovery = new CallbackDiscovery((_, _) => Task.FromResult(endless), new("127.0.0.1:1", 2, new FakeTimeProvider()));

        var result = await discovery.PollAsync(CancellationToken.None).InTime();

        Assert.Equal("localhost:1,localhost:2", string.Join(',', result.Addresses!.Value));
        Assert.Equal(DiscoveryFaultKind.TooMany, Assert.Single(result.Faults).Kind);
    }

    [Fact]
    public async Task A_callback_that_hangs_is_cancelled_and_not_called_again_until_it_returns()
    {
        var (clock, called, calls) = (new FakeTimeProvider(), new TaskCompletionSource<CancellationToken>(), 0);
        var discovery = new CallbackDiscovery(Hang, new("127.0.0.1:1", 2, clock));

        var lookup = discovery.PollAsync(CancellationToken.None);
        var token = await called.Task.InTime();
        clock.Advance(CallbackDiscovery.Timeout);

        Assert.Equal("it did not complete within 10 s", Assert.Single((await lookup.InTime()).Faults).Detail);
        Assert.Null((await discovery.PollAsync(CancellationToken.None).InTime()).Addresses);
        Assert.Equal((true, 1), (token.IsCancellationRequested, calls));

        Task<IEnumerable<string>> Hang(string self, CancellationToken cancellation)
        {
            calls++;
            called.TrySetResult(cancellation);
            return new TaskCompletionSource<IEnumerable<string>>().Task;
        }
    }
}
