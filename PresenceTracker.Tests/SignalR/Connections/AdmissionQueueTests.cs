using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Connections;

namespace PresenceTracker.Tests.SignalR.Connections;

public sealed class AdmissionQueueTests
{
    private readonly Channel<bool> _rounds = Channel.CreateUnbounded<bool>();
    private readonly FakeTimeProvider _time = new();
    private readonly AdmissionQueue _queue;

    public AdmissionQueueTests()
    {
        _queue = new(perRound: 2, () => _rounds.Reader.ReadAsync().AsTask(), _time);
        Assert.All(Enter(AdmissionQueue.Burst), entered => Assert.True(entered is { IsCompleted: true, Result: true }));
    }

    [Fact]
    public async Task After_a_burst_each_round_admits_the_oldest_clients_that_are_still_there()
    {
        var gone = _queue.EnterAsync(new CancellationToken(canceled: true)).AsTask();
        var waiting = Enter(3);

        _rounds.Writer.TryWrite(true);

        Assert.False(await gone.InTime());
        Assert.DoesNotContain(false, await Task.WhenAll(waiting[..2]).InTime());
        Assert.False(waiting[2].IsCompleted);
        _rounds.Writer.TryWrite(true);
        Assert.True(await waiting[2].InTime());
    }

    [Fact]
    public async Task Clients_are_rejected_if_the_queue_is_full_or_they_have_waited_too_long()
    {
        var waiting = Enter(AdmissionQueue.WaitingMax);
        Assert.False(await Enter(1)[0].InTime());

        _time.Advance(AdmissionQueue.WaitMax);
        _rounds.Writer.TryWrite(true);

        Assert.DoesNotContain(true, await Task.WhenAll(waiting).InTime());
        Assert.True(await Enter(1)[0].InTime());
    }

    private Task<bool>[] Enter(int count) => [.. Enumerable.Range(0, count).Select(_ => _queue.EnterAsync(default).AsTask())];
}
