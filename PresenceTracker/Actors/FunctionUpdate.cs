using System.Runtime.ExceptionServices;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Actors;

/// <summary>
/// Updates a meta with the application's function, which must not run in a shard. It computes the new meta from the listed presence, and
/// the shard applies that only if the presence is still the same. The key is locked meanwhile, so that no later write overtakes a retry.
/// </summary>
internal sealed class FunctionUpdate(NodeRuntime runtime, PresenceId id, Func<Meta, Meta> function, CancellationToken cancellationToken)
{
    // A function that hangs, or that waits for a later write, must not keep its user online forever.
    private static readonly TimeSpan LockedMax = TimeSpan.FromSeconds(5);

    // The wait for the lock counts too, so that slow functions do not add up. A quick one still keeps its place after a long wait.
    private static readonly TimeSpan RunTimeMin = TimeSpan.FromMilliseconds(20);

    private string? _inputRef;
    private Meta? _output;
    private ExceptionDispatchInfo? _error;

    /// <summary>Runs the function on the listed meta.</summary>
    /// <param name="mayHaveMoved">Whether the presence may be a lease that this node has handed over, and whose updates it relays.</param>
    /// <returns>False if this node lists no such presence.</returns>
    public bool TryCompute(bool mayHaveMoved = false)
    {
        var address = runtime.Directory.Self.Address;
        var listed = runtime.ViewPairOf(id.Topic).GetByKey(id.Topic, id.Key, id.Owner);
        var moved = mayHaveMoved ? listed.Where(presence => presence.Term > 0).MaxBy(presence => presence.Term) : null;
        if ((listed.Find(presence => presence.Node.Address == address) ?? moved) is not { } current)
            return false;

        (_inputRef, _output, _error) = (current.Ref, null, null);
        try
        {
            var meta = function(current.Meta);
            runtime.Settings.CheckMeta(meta);
            _output = meta;
        }
        catch (Exception error)
        {
            // The error counts only if the shard confirms that the function got the current meta.
            _error = ExceptionDispatchInfo.Capture(error);
        }

        return true;
    }

    public async Task<TrackResult> ApplyAsync(KeyQueues keys, Func<WriteOperation, Task<TrackResult>> send)
    {
        var startedAt = runtime.SystemClock.GetTimestamp();
        var unlock = await keys.LockAsync(id).ConfigureAwait(false);
        try
        {
            while (true)
            {
                // No presence has an empty ref, so without an output this only asks for the ref that the earlier writes have left.
                var update = new WriteOperation.Update(id, runtime.Refs.Next(), _output ?? Meta.Empty, _output is null ? "" : _inputRef);
                var result = await send(update).ConfigureAwait(false);
                if (result.Status != TrackStatus.Conflict)
                    return result;
                if (result.Ref == _inputRef)
                    _error?.Throw();

                // This may be the thread that starts the waiting calls of all keys.
                if (!await Task.Run(() => TryComputeInTime(unlock, startedAt), cancellationToken).ConfigureAwait(false))
                    return new TrackResult(TrackStatus.NotTracked, null);
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            unlock();
        }
    }

    private bool TryComputeInTime(Action unlock, long startedAt)
    {
        var left = LockedMax - runtime.SystemClock.GetElapsedTime(startedAt);
        using var deadline = runtime.SystemClock.CreateTimer(
            _ => OnOverdue(),
            state: null,
            left > RunTimeMin ? left : RunTimeMin,
            Timeout.InfiniteTimeSpan
        );
        return TryCompute(mayHaveMoved: runtime.Settings.LeaseHandover);

        void OnOverdue()
        {
            unlock();
            runtime.Events.Log.UpdateFunctionOverdue(LogText.Escape(id.Topic), LockedMax.TotalSeconds);
        }
    }
}
