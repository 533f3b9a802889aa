using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Actors;

/// <summary>A ban or an unban for the ban actor, which calls <see cref="Complete"/> or <see cref="Reject"/>.</summary>
/// <param name="until">When the ban ends, in UTC ticks; 0 for an unban.</param>
internal sealed class BanCall(NodeRuntime runtime, BanKey key, long until, string reason) : BanRequest(key, until, reason)
{
    private readonly TaskCompletionSource _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public async Task AskAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await runtime.Shards.WaitAsync(cancellationToken).ConfigureAwait(false);
        runtime.Lifecycle.ThrowIfTerminated();
        using var stopRegistration = runtime.WhenTerminated(cause => _answer.TrySetException(cause));
        runtime[Part.Bans].Tell(this, ActorRefs.NoSender);
        await _answer.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    public override void Complete() => _answer.TrySetResult();

    public override void Reject() =>
        _answer.TrySetException(
            new LimitExceededException(
                "bans",
                "the ban table is full",
                $"at most {runtime.Settings.BansBytesMax} bytes of active bans",
                "presence.limits.bans-size"
            )
            {
                Code = PresenceErrorCode.LimitExceeded,
            }
        );
}
