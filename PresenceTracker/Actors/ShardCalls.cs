using System.Runtime.InteropServices;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Actors;

/// <summary>Sends requests to the node's shards (actors that each store some topics). Fails them if the node stops. Thread-safe.</summary>
internal sealed class ShardCalls(NodeRuntime runtime)
{
    // A shard applies a batch without interruption, so a larger one would delay its other callers.
    private const int BatchMax = 1_000;

    /// <summary>Builds a track operation. The request's leave grace (how long it outlives a lost connection) must be filled in.</summary>
    public WriteOperation TrackOf(TrackRequest request, bool orUpdate)
    {
        var login = runtime.Logins.OnTracking(request.Key, request.Owner); // The owner's session, if any. Throws if it was replaced.
        return new WriteOperation.Track(
            new PresenceId(request.Topic, request.Key, request.Owner.Id),
            runtime.Refs.Next(),
            request.Meta,
            request.LeaveGrace!.Value,
            orUpdate,
            (request.Owner as Owner.LeaseOwner)?.Duration ?? TimeSpan.Zero,
            runtime.Clock.GetUtcNow().ToUnixTimeSeconds(),
            (request.Owner as Owner.ActorOwner)?.Ref
        )
        {
            IsInvisible = request.IsInvisible,
            LoginStamp = login?.Stamp ?? 0,
            Attempt = login?.Attempt ?? request.Attempt,
        };
    }

    // Not async, so that the caller awaits the shard's answer directly. Only the first calls of a node have to wait for the shards.
    public Task<TrackResult> WriteAsync(WriteOperation operation, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return Task.FromCanceled<TrackResult>(cancellationToken);
        if (!runtime.Shards.IsCompletedSuccessfully)
            return WriteWhenStartedAsync(operation, cancellationToken);

        var call = new ShardCall<TrackResult>([operation], results => results[0].Result);
        return call.AskAsync(runtime.Shards.Result[runtime.ShardOf(operation.Id.Topic)], runtime).WaitAsync(cancellationToken);
    }

    /// <summary>Sends each shard the operations for its topics, in batches.</summary>
    /// <returns>The results in the order of the operations. If several shards fail, the caller gets the lowest shard's error.</returns>
    public async Task<IReadOnlyList<TrackResult>> WriteAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken)
    {
        var shards = await GetShardsAsync(cancellationToken).ConfigureAwait(false);
        var indexesByShard = new List<int>?[shards.Count];
        for (var index = 0; index < operations.Count; index++)
        {
            (indexesByShard[runtime.ShardOf(operations[index].Id.Topic)] ??= []).Add(index);
        }

        // The token is not checked between the sends, so a call that is cancelled midway still reaches all its shards.
        List<(int[] Indexes, Task<ImmutableArray<WriteResult>> Written)> batches = [];
        for (var shard = 0; shard < shards.Count; shard++)
        {
            foreach (var indexes in indexesByShard[shard]?.ToArray().Chunk(BatchMax) ?? [])
            {
                var batch = ImmutableCollectionsMarshal.AsImmutableArray(Array.ConvertAll(indexes, index => operations[index]));
                batches.Add((indexes, new ShardCall<ImmutableArray<WriteResult>>(batch, all => all).AskAsync(shards[shard], runtime)));
            }
        }

        var written = await Task.WhenAll(batches.Select(batch => batch.Written)).WaitAsync(cancellationToken).ConfigureAwait(false);
        var results = new TrackResult[operations.Count];
        foreach (var (batch, (indexes, _)) in batches.Index())
        {
            for (var i = 0; i < indexes.Length; i++)
            {
                results[indexes[i]] = written[batch][i].Result;
            }
        }

        return results;
    }

    /// <summary>Ends the owner's presences, including those that earlier calls have yet to track.</summary>
    /// <returns>How many presences were ended.</returns>
    public async Task<int> UntrackOwnerAsync(Owner owner, CancellationToken cancellationToken)
    {
        await GetShardsAsync(cancellationToken).ConfigureAwait(false);
        return await TellOwnerGoneAsync(owner, silence: null, extraGrace: default, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Completes when the leave grace of each of the connection's presences has started. Those without one have ended.</summary>
    public async Task ConnectionLostAsync(string connectionId, TimeSpan silence, TimeSpan extraGrace, CancellationToken cancellationToken)
    {
        // Until the shards have started, no track call can have completed, so there is nothing to remove.
        if (!runtime.Shards.IsCompleted)
            return;

        // The caller's token may already be cancelled because the connection closed. The shards must still be notified.
        await TellOwnerGoneAsync(new Owner.ConnectionOwner(connectionId), silence, extraGrace, cancellationToken).ConfigureAwait(false);

        // Otherwise the result of a cancelled call would depend on whether the shards replied before the wait began.
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <inheritdoc cref="ReplicationInput.ClientsWaiting"/>
    public void ReportClientsWaiting()
    {
        if (!runtime.Shards.IsCompletedSuccessfully || runtime.Stopped.IsCompleted)
            return;

        foreach (var shard in runtime.Shards.Result)
            shard.Tell(new ReplicationInput.ClientsWaiting(), ActorRefs.NoSender);
    }

    public async ValueTask<IReadOnlyList<IActorRef>> GetShardsAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return await runtime.Shards.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Reports that an owner of presences, such as a connection, is gone. This goes through each shard's mailbox, after earlier writes,
    /// because a cancelled write is no longer awaited but may still be queued there.
    /// </summary>
    /// <param name="silence">For a lost connection, the time since its last sign of life. Null ends the presences at once.</param>
    /// <returns>How many presences the owner had.</returns>
    private async Task<int> TellOwnerGoneAsync(Owner owner, TimeSpan? silence, TimeSpan extraGrace, CancellationToken cancellationToken)
    {
        var shards = await runtime.Shards.ConfigureAwait(false);
        var counts = shards.Select(_ => new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously)).ToList();
        using var stopRegistration = runtime.WhenStopped(fault => counts.ForEach(count => count.TrySetException(fault)));
        for (var shard = 0; shard < shards.Count && !runtime.Stopped.IsCompleted; shard++)
        {
            var call = new OwnerGoneCall(owner.Id, shard, isConnectionLost: silence is not null, counts[shard])
            {
                Silence = silence ?? default,
                ExtraGrace = extraGrace,
            };
            shards[shard].Tell(call, ActorRefs.NoSender);
        }

        return (await Task.WhenAll(counts.Select(count => count.Task)).WaitAsync(cancellationToken).ConfigureAwait(false)).Sum();
    }

    private async Task<TrackResult> WriteWhenStartedAsync(WriteOperation operation, CancellationToken cancellationToken) =>
        (await WriteAsync([operation], cancellationToken).ConfigureAwait(false))[0];
}
