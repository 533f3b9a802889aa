namespace PresenceTracker.Protocol.Membership.Join;

/// <summary>
/// An address that this node may dial for a handshake, such as that of a seed (a node to contact at startup) or of a cluster member. It
/// becomes <em>pending</em> when a handshake is requested or it has no live member, and stays so until it answers. Meanwhile
/// <see cref="AddressBook"/> repeats the handshake: rarely if it has been pending for long, or its node left gracefully (<c>HasLeft</c>).
/// </summary>
internal sealed class Contact(string address)
{
    public string Address { get; } = address;

    /// <summary>The address that the node there advertises. It may be another spelling of the dialed address.</summary>
    public string AdvertisedAddress { get; private set; } = address;

    public bool IsSeed { get; set; }

    /// <summary>Whether the address is another spelling of this node's own. If so, this node never contacts it again.</summary>
    public bool IsSelf { get; private set; }

    /// <summary>Whether a live member was here at the last check. The address book compares it to notice the loss of that member.</summary>
    public bool IsMember { get; set; }

    public bool HasAnswered { get; private set; }

    public bool IsPending { get; private set; }

    public bool HasLeft { get; private set; }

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
