namespace PresenceTracker.Protocol.Membership.Join;

/// <summary>
/// An entry of the <see cref="AddressBook"/>: the address of a seed or of a current or former member, and the state of its handshake.
/// </summary>
internal sealed class Contact(string address)
{
    /// <summary>The address as this node dials it.</summary>
    public string Address { get; } = address;

    /// <summary>The address that the node there advertises. It may be another spelling of the dialed address.</summary>
    public string AdvertisedAddress { get; private set; } = address;

    public bool IsSeed { get; set; }

    /// <summary>Whether the address is another spelling of this node's own. If so, this node never contacts it again.</summary>
    public bool IsSelf { get; private set; }

    /// <summary>Whether the address had a member that was up or suspect at the last check.</summary>
    public bool IsMember { get; set; }

    /// <summary>Whether a node at the address has ever answered.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>Whether this node keeps contacting the address until it answers.</summary>
    public bool IsPending { get; private set; }

    /// <summary>Whether the node has left gracefully. If so, the address gets only the slow contact attempts.</summary>
    public bool HasLeft { get; private set; }

    /// <summary>When the address was lost, or when this node began to wait for its response.</summary>
    public MonotonicTime PendingSince { get; private set; }

    public MonotonicTime? ContactedAt { get; set; }

    public bool WasContactedWithin(TimeSpan interval, MonotonicTime now) => now - ContactedAt < interval;

    public void MarkPending(MonotonicTime now, bool hasLeft = false)
    {
        IsPending = true;
        HasLeft = hasLeft;
        PendingSince = now;
    }

    public void MarkAnswered(string advertisedAddress)
    {
        AdvertisedAddress = advertisedAddress;
        HasAnswered = true;
        IsPending = false;
    }

    public void MarkSelf()
    {
        IsSelf = true;
        MarkAnswered(AdvertisedAddress);
    }
}
