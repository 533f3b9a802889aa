using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.Lobbies;

/// <summary>
/// The cluster-wide right to admit one newcomer to a room. Dispose it once the newcomer is listed or rejected, because every other newcomer
/// to that room waits for that. Thread-safe.
/// </summary>
internal sealed class AdmissionLock : RoomClaim, IDisposable
{
    private readonly TaskCompletionSource _granted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly INodeContext _node;

    private AdmissionLock(INodeContext node, string room)
        : base(room) => _node = node;

    /// <summary>Waits until this node lists every member who was admitted before. The node must be ready.</summary>
    /// <param name="room">The room's topic.</param>
    /// <exception cref="LimitExceededException">Too many newcomers are waiting.</exception>
    public static async Task<AdmissionLock> AcquireAsync(INodeContext node, string room, CancellationToken token)
    {
        var claim = new AdmissionLock(node, room);
        using var stopRegistration = node.WhenTerminated(cause => claim._granted.TrySetException(cause));
        node.TellUnlessTerminated(Part.Admission, claim);
        try
        {
            await claim._granted.Task.WaitAsync(token).ConfigureAwait(false);
            return claim;
        }
        catch
        {
            claim.Dispose();
            throw;
        }
    }

    public override void OnGranted() => _granted.TrySetResult();

    public override void OnRejected() =>
        _granted.TrySetException(
            new LimitExceededException(
                "room entries",
                "too many are waiting",
                $"at most {AdmissionPart.WaitingMax}",
                LimitExceededException.CallLater
            )
            {
                Code = PresenceErrorCode.LimitExceeded,
            }
        );

    /// <summary>Can be called more than once.</summary>
    public void Dispose() => _node.TellUnlessTerminated(Part.Admission, new ClaimReleased(this));
}
