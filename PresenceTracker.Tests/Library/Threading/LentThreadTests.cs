using Akka.Dispatch;
using PresenceTracker.Threading;

namespace PresenceTracker.Tests.Library.Threading;

/// <summary>
/// A caller can lend its thread to the idle actors that its message wakes: it runs their mailboxes itself, which saves a thread switch. The
/// tests record which thread runs each mailbox. An executor's thread is named after it, such as first_1.
/// </summary>
public sealed class LentThreadTests : IDisposable
{
    private const string Caller = "caller";

    private readonly QuietExecutor _executor = new("first", threadCount: 1);
    private readonly QuietExecutor _other = new("second", threadCount: 1);
    private readonly ConcurrentQueue<string> _threads = new();

    public void Dispose()
    {
        _executor.Shutdown();
        _other.Shutdown();
    }

    [Fact]
    public async Task The_caller_runs_four_mailboxes_and_leaves_the_rest_to_the_executor()
    {
        IRunnable Chain(int length) => Mailbox(length == 1 ? null : () => _executor.Execute(Chain(length - 1)));

        RunCaller(() => Lend(() => _executor.Execute(Chain(6))));

        Assert.Equal([Caller, Caller, Caller, Caller, "first_1", "first_1"], await ThreadsAsync(6));
    }

    [Fact]
    public async Task A_mailbox_that_is_scheduled_again_goes_to_the_executor()
    {
        IRunnable mailbox = null!;
        mailbox = Mailbox(() =>
        {
            if (_threads.Count == 1)
                _executor.Execute(mailbox);
        });

        RunCaller(() => Lend(() => _executor.Execute(mailbox)));

        Assert.Equal([Caller, "first_1"], await ThreadsAsync(2));
    }

    [Fact]
    public async Task A_mailbox_of_another_executor_is_not_taken()
    {
        RunCaller(() => Lend(() => _executor.Execute(Mailbox(() => _other.Execute(Mailbox())))));

        Assert.Equal([Caller, "second_1"], await ThreadsAsync(2));
    }

    [Fact]
    public async Task A_nested_call_does_not_run_a_mailbox_inside_another()
    {
        var ranBeforeNestedCallReturned = 0;
        var outer = Mailbox(() =>
        {
            Lend(() => _executor.Execute(Mailbox()));
            ranBeforeNestedCallReturned = _threads.Count;
        });

        RunCaller(() => Lend(() => _executor.Execute(outer)));

        Assert.Equal([Caller, Caller], await ThreadsAsync(2));
        Assert.Equal(1, ranBeforeNestedCallReturned);
    }

    [Fact]
    public async Task The_thread_is_lent_only_during_the_call()
    {
        RunCaller(() =>
        {
            Lend(() => _executor.Execute(Mailbox()));
            _executor.Execute(Mailbox());
        });

        Assert.Equal([Caller, "first_1"], await ThreadsAsync(2));
    }

    [Fact]
    public async Task A_thread_with_a_synchronization_context_is_not_lent()
    {
        RunCaller(() =>
        {
            SynchronizationContext.SetSynchronizationContext(new SynchronizationContext());
            Lend(() => _executor.Execute(Mailbox()));
        });

        Assert.Equal(["first_1"], await ThreadsAsync(1));
    }

    [Fact]
    public async Task Updating_the_meta_of_a_connection_runs_the_shard_on_the_callers_thread()
    {
        await using var node = PresenceNode.Start(new PresenceTrackerOptions { InMemory = true, Hocon = "akka.loglevel = OFF" });
        var (tracker, owner, number) = (node.Tracker, Owner.Connection("one"), 0);
        await tracker.TrackAsync("room:1", "ann", owner).InTime();
        await using var subscription = await tracker.SubscribeAsync("room:1").InTime();

        // The actor that publishes diffs calls this whenever it queues a diff behind an unread one. The shard wakes that actor, so if this
        // runs on the caller's thread, the shard did too.
        subscription.LimitQueue(_ =>
        {
            Record();
            return Stream.Null;
        });

        // Repeats the update, because an actor that is still busy keeps its own thread.
        await Expect.UntilAsync(
            () =>
            {
                RunCaller(() => _ = tracker.UpdateAsync("room:1", "ann", owner, new { n = ++number }));
                return _threads.Contains(Caller);
            },
            "an update is published on the caller's thread"
        );
    }

    private static void RunCaller(ThreadStart work)
    {
        var thread = new Thread(work) { Name = Caller };
        thread.Start();
        thread.Join();
    }

    private static void Lend(Action schedule) => LentThread.Tell(new SchedulingRef(schedule), "go");

    private ActionRunnable Mailbox(Action? then = null) =>
        new(() =>
        {
            Record();
            then?.Invoke();
        });

    private void Record() => _threads.Enqueue(Thread.CurrentThread.Name ?? "");

    private async Task<string[]> ThreadsAsync(int count)
    {
        await Expect.UntilAsync(() => _threads.Count >= count, $"{count} mailboxes have run");
        return [.. _threads];
    }

    /// <summary>Stands for an idle actor, whose mailbox is scheduled when it is sent a message.</summary>
    private sealed class SchedulingRef(Action schedule) : MinimalActorRef
    {
        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems);

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender) => schedule();
    }
}
