using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Actors;

/// <summary>Asks an actor how many messages it has handled, to detect that a node has no work left.</summary>
internal sealed class IdleProbe : INoSerializationVerificationNeeded, Akka.Event.IDeadLetterSuppression
{
    private readonly TaskCompletionSource<long> _handledCount = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Probes all actors until two consecutive rounds return the same counts. A message sent before the end of one round is ahead of the
    /// next probe in its mailbox, so equal counts mean that no message was pending.
    /// </summary>
    public static async Task WaitForIdleAsync(NodeRuntime runtime, CancellationToken cancellationToken)
    {
        var shards = await runtime.Shards.WaitAsync(cancellationToken).ConfigureAwait(false);
        var actors = Enumerable.Range(0, (int)Part.Shard0 + shards.Count).Select(part => runtime[(Part)part]).ToList();
        long[] previous = [];
        while (true)
        {
            var round = Task.WhenAll(actors.Select(actor => new IdleProbe().AskAsync(actor, runtime)));
            var counts = await round.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (counts.SequenceEqual(previous))
                return;

            cancellationToken.ThrowIfCancellationRequested();
            previous = counts;
        }
    }

    public void Reply(long handledCount) => _handledCount.TrySetResult(handledCount);

    private async Task<long> AskAsync(IActorRef actor, NodeRuntime runtime)
    {
        using var stopRegistration = runtime.WhenTerminated(stopped => _handledCount.TrySetException(stopped));
        actor.Tell(this, ActorRefs.NoSender);
        return await _handledCount.Task.ConfigureAwait(false);
    }
}
