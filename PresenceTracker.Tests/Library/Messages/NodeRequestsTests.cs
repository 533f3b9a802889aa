extern alias library;

using Requests = library::PresenceTracker.Messages.NodeRequests<string>;

namespace PresenceTracker.Tests.Library.Messages;

public sealed class NodeRequestsTests
{
    private static readonly NodeId Quick = new("quick:1", new Incarnation(1, 1));
    private static readonly NodeId Slow = new("slow:1", new Incarnation(1, 1));

    private readonly Requests _requests = new(TimeProvider.System);
    private ulong _number;

    [Fact]
    public async Task Reply_is_not_delayed_by_backpressure_from_another_node()
    {
        var asking = AskBothAsync(sent: new TaskCompletionSource().Task);

        _requests.Replied(Quick, _number, "here");

        Assert.Equal("here", await asking.InTime());
    }

    [Fact]
    public async Task Result_is_null_when_every_node_has_no_result_or_is_lost()
    {
        var asking = AskBothAsync(sent: Task.CompletedTask);

        _requests.Replied(Quick, _number, result: null);
        _requests.Replied(Slow, _number + 1, "for another request");
        _requests.Lost(Slow);

        Assert.Null(await asking.InTime());
    }

    [Fact]
    public async Task Result_is_null_after_the_timeout() =>
        Assert.Null(await _requests.AskAsync(Slow, (_, _) => Task.CompletedTask, TimeSpan.FromMilliseconds(1), default).InTime());

    private Task<string?> AskBothAsync(Task sent) =>
        _requests.AskAsync(
            () => Task.FromResult(ImmutableArray.Create(Quick, Slow)),
            number =>
            {
                _number = number;
                return sent;
            },
            remind: null,
            CancellationToken.None
        );
}
