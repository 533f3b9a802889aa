using Akka.Event;
using PresenceTracker.Wire;

namespace PresenceTracker.Transport;

/// <summary>
/// The peers that run release 0.1, whose actors are under <see cref="ActorPaths.LegacyRoot"/>. Only the membership actor writes this
/// set. All actors that send to other nodes read it.
/// </summary>
internal sealed class LegacyNodes(int nodesMax)
{
    private volatile ImmutableHashSet<string> _addresses = ImmutableHashSet.Create<string>(StringComparer.Ordinal);

    public bool Contains(string address) => _addresses.Contains(address);

    /// <summary>A handshake at the legacy path adds its sender to the set. Any message at the current path removes its sender.</summary>
    public void OnReceived(MembershipEnvelope envelope)
    {
        var address = envelope.FromAddress;
        if (!envelope.ArrivedAtLegacyPath)
        {
            _addresses = _addresses.Remove(address);
        }
        else if (envelope.Message is MembershipMessage.Hello or MembershipMessage.Welcome)
        {
            // No cluster has this many nodes, so a full set contains forged addresses. Later handshakes restore the real ones.
            _addresses = (_addresses.Count < nodesMax ? _addresses : _addresses.Clear()).Add(address);
        }
    }
}

/// <summary>
/// Forwards messages from nodes of release 0.1, which look for the tracker's actors under <c>/user/presence</c>. That name belongs to
/// the application, so the tracker has no actor there. Akka.NET reports such a message as a dead letter, and this actor picks it up.
/// </summary>
internal sealed class LegacyPathActor : ReceiveActor
{
    public const string Name = "former-path";

    public LegacyPathActor() => Receive<SuppressedDeadLetter>(Forward);

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(SuppressedDeadLetter));

    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

    private static void Forward(SuppressedDeadLetter letter)
    {
        // Skip a handshake that was sent to both paths, because its other copy arrives directly.
        if (letter.Message is not Wire.Envelope { IsSentTwice: false } envelope)
            return;

        if (letter.Recipient.Path.Elements is ["user", ActorPaths.RootName, var actor])
            ((IInternalActorRef)Context.Parent).GetChild([actor]).Tell(envelope with { ArrivedAtLegacyPath = true }, ActorRefs.NoSender);
    }
}
