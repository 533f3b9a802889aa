namespace PresenceTracker.Protocol.Membership.Join;

/// <summary>
/// Lets a node that found its default port in use join the holder of that port, but only if the holder is the same application. This
/// applies to every handshake with that address, because another application can take the port later.
/// </summary>
/// <remarks>
/// The hello to the holder has the application's identity in place of the cluster name. Any node that does not recognize that identity,
/// whatever its release, therefore rejects the hello. This node admits the holder only through the welcome that answers such a hello.
/// </remarks>
internal sealed class DefaultPort(MembershipState state, PeerContacts contacts)
{
    private const string Prefix = "application on the default port";

    // The holder may not be a node at all. It delays readiness for the first time, and is contacted for the second after that.
    private static readonly TimeSpan WaitTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ContactTime = TimeSpan.FromSeconds(30);

    private string? HeldAddress => state.Options.DefaultPort?.HeldAddress;

    /// <summary>The cluster name for a hello to this address.</summary>
    public static string ClusterNameFor(string address, MembershipOptions options) =>
        options.DefaultPort is var (application, folder, process) && options.DefaultPort.HeldAddress == address
            ? $"{Prefix}/{application}/{folder}/{process}"
            : options.ClusterName;

    /// <returns>The hello to check as usual, or null if this method has answered it.</returns>
    public MembershipMessage.Hello? Filter(MembershipMessage.Hello hello, MembershipStep step)
    {
        var sender = hello.Self.Node;
        if (sender.Address == HeldAddress && state.Members.Find(sender) is null)
        {
            contacts.ContactUnlessRecent(sender.Address, step);
            return null;
        }

        if (hello.ClusterName.Split('/') is not [Prefix, var application, var folder, var process] || !NodeAddress.IsValid(sender.Address))
            return hello;

        var own = state.Options.DefaultPort;
        var isSameApplication = own?.Application == application && own.Process != process;
        if (isSameApplication && own!.Folder == folder)
            return hello with { ClusterName = state.Options.ClusterName };

        // A copy in another folder may be this node's replacement. If it ran apart, it would split this node's cluster.
        var hasPeers = state.Members.All.Any(member => member.State != MemberState.Down);
        var setting = isSameApplication && hasPeers ? SettingName.ApplicationFolder : SettingName.ClusterName;
        step.Send(sender.Address, new MembershipMessage.Refused(setting, Expected: "another one", Received: "this one"));
        return null;
    }

    /// <returns>Whether the rejection shows that the holder is another application. This node then runs alone.</returns>
    public bool OnRefused(MembershipMessage.Refused refused, string from, MembershipStep step)
    {
        if (from != HeldAddress || refused.Setting is not (SettingName.ClusterName or SettingName.ProtocolVersion))
            return false;

        contacts.SetSeeds([], awaitsMore: false, step);
        if (state.Addresses.TryGet(from, out var holder))
            state.Addresses.ForgetIfNeverSeen(holder);
        return true;
    }

    /// <summary>Gives up on a holder that has never answered. Call it at each contact interval.</summary>
    public void CheckTimeouts(MembershipStep step)
    {
        if (HeldAddress is not { } address || !state.Addresses.TryGet(address, out var holder) || holder.HasAnswered)
            return;

        var silence = step.Now - holder.PendingSince;
        if (holder.IsSeed && silence >= WaitTime)
        {
            contacts.SetSeeds([], awaitsMore: false, step);
            contacts.SendHello(address, step);
        }
        else if (silence >= ContactTime)
        {
            state.Addresses.ForgetIfNeverSeen(holder);
        }
    }
}
