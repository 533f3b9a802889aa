namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>A topic's presence on the old connection during a move: a switch to another node, in which both connections are open.</summary>
internal sealed class PreviousPresence(Reconciler reconciler, string topic)
{
    public OwnPresence? Presence { get; set; }

    public bool IsLeaving { get; private set; }

    // A presence that ends during a move may never reach the new connection, so the old one sends its last messages and leaves.
    public void LeaveIfUnwanted(DesiredTopic desired, HeldSends sends)
    {
        if (reconciler.Mover.Previous is not { } previous)
        {
            IsLeaving = false;
            return;
        }

        if (Presence is not { } old || desired.Requests.Exists(request => request.WantsPresence && request.Key == old.Key))
            return;

        (Presence, IsLeaving) = (null, true);
        sends.SendThrough(previous);
        previous.Invoke("Leave", [topic], _ => IsLeaving = false, _ => IsLeaving = false);
        desired.OnMessagesMissed();
    }
}
