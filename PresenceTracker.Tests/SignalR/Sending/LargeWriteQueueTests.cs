using PresenceTracker.SignalR.Sending;

namespace PresenceTracker.Tests.SignalR.Sending;

/// <summary>Runs alone, because it blocks the threads of the thread pool and measures its queue.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class LargeWriteQueueTests
{
    [Fact]
    public async Task A_large_message_to_many_clients_does_not_fill_the_queue_of_the_thread_pool()
    {
        var message = new LargeMessage();
        using var mayWrite = new ManualResetEventSlim();
        var clients = Enumerable.Range(0, 2_500 * Environment.ProcessorCount).Select(_ => new BlockingClient(mayWrite)).ToList();

        clients.ForEach(client => new Outbox(long.MaxValue, owner: null, TimeProvider.System).TrySend(client, message));
        var aheadOfTheNextRequest = ThreadPool.PendingWorkItemCount;
        mayWrite.Set();

        await Task.WhenAll(clients.Select(client => client.Written.Task)).InTime();
        Assert.InRange(aheadOfTheNextRequest, 0, clients.Count / 10);
    }

    private sealed class LargeMessage() : SharedPayload(1024 * 1024);

    private sealed class BlockingClient(ManualResetEventSlim mayWrite) : OutboxSource(Overflow.ReportGap, new BytePool(long.MaxValue))
    {
        public TaskCompletionSource Written { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ValueTask WriteAsync(SharedPayload payload)
        {
            mayWrite.Wait();
            Written.SetResult();
            return default;
        }

        public override CopyLimiter.Reservation? ReserveWriteBuffer(SharedPayload payload) => null;
    }
}
