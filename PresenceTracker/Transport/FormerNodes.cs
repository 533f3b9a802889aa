using Akka.Event;
using PresenceTracker.Wire;

namespace PresenceTracker.Transport;

/// <summary>
/// The nodes of the former release, which receive messages at the former path (see <see cref="FormerPathActor"/>).
/// Only the monitor writes this set. All actors that send to other nodes read it.
/// </summary>
/// <param name="nodesMax">The maximum number of addresses to remember.</param>
internal sealed class FormerNodes(int nodesMax)
{
    private volatile ImmutableHashSet<string> _addresses = ImmutableHashSet.Create<string>(StringComparer.Ordinal);

    public bool Contains(string address) => _addresses.Contains(address);

    /// <summary>
    /// Only a handshake marks a node as being of the former release. Any message that arrives by the current path removes the mark.
    /// </summary>
    public void Heard(MembershipEnvelope envelope)
    {
        var address = envelope.FromAddress;
        if (!envelope.CameByFormerPath)
        {
            _addresses = _addresses.Remove(address);
        }
        else if (envelope.Message is MembershipMessage.Hello or MembershipMessage.Welcome)
        {
            // No cluster has this many nodes, so a full set means that a stranger has made up addresses. Contact attempts soon restore the
            // real ones.
            _addresses = (_addresses.Count < nodesMax ? _addresses : _addresses.Clear()).Add(address);
        }
    }
}

/// <summary>
/// Forwards messages from nodes of the former release, which look for the tracker's actors below <c>/user/presence</c>. That name belongs
/// to the application, so the tracker has no actor there. Akka reports such a message as a dead letter, and this actor picks it up.
/// </summary>
internal sealed class FormerPathActor : ReceiveActor
{
    public const string Name = "former-path";

    public FormerPathActor() =>
        Receive<SuppressedDeadLetter>(letter =>
        {
            if (
                letter.Message is Wire.Envelope { IsSentTwice: false } envelope
                && letter.Recipient.Path.Elements is ["user", ActorPaths.RootName, var actor]
            )
            {
                ((IInternalActorRef)Context.Parent).GetChild([actor]).Tell(envelope with { CameByFormerPath = true }, ActorRefs.NoSender);
            }
        });

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(SuppressedDeadLetter));

    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);
}
