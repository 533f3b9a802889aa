namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>The admission rule rejects any entry, but the caller is still listed and can enter with the listed meta.</summary>
internal sealed class SeatKeptException : PresenceException
{
    public SeatKeptException(Refusal refusal, Meta listed)
        : base(refusal.Message) => (Code, Listed) = (refusal.Code, listed);

    public Meta Listed { get; }
}
