namespace PresenceTracker.Tests.Library.Api;

/// <summary>Callers that block a thread with a synchronization context, as in a UI, a Blazor circuit or an actor.</summary>
public sealed class BlockingCallerTests
{
    [Fact]
    public async Task Blocking_on_a_call_does_not_deadlock_a_synchronization_context()
    {
        await using var node = PresenceNode.StartInMemory();
        var (tracker, ann) = (node.Tracker, Owner.Connection("c1"));

        await Task.Run(() =>
        {
            SynchronizationContext.SetSynchronizationContext(new BlockedContext());
            try
            {
                AssertCompletes(tracker.TrackAsync("room:1", "ann", ann));
                AssertCompletes(tracker.UpdateAsync("room:1", "ann", ann, Metas.From(new { n = 1 })));
                AssertCompletes(tracker.SubscribeAsync("room:1"));
                AssertCompletes(tracker.PublishAsync("room:1", "hello", "{}"u8.ToArray()));
                AssertCompletes(tracker.LeaveAsync());
            }
            finally
            {
                SynchronizationContext.SetSynchronizationContext(null);
            }
        });
    }

    private static void AssertCompletes(Task call) => Assert.True(call.Wait(Expect.WaitTimeout), "The call deadlocked.");

    private sealed class BlockedContext : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) { }
    }
}
