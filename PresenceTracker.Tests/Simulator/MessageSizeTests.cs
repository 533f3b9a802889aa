using Google.Protobuf;
using PresenceTracker.Simulator.Network;
using PresenceTracker.Tests.Library.Wire;

namespace PresenceTracker.Tests.Simulator;

/// <summary>The simulator's size estimates must be upper bounds of the real encoding.</summary>
[HasLongForm]
public sealed class MessageSizeTests
{
    [Fact]
    public void Encoded_messages_never_exceed_their_estimated_size()
    {
        WireGen.Gossip.ForAll(
            envelope => Check(GossipCodec.Encode(envelope), MessageSize.Of(envelope.From, envelope.Message)),
            iter: Suite.SampleSize(20_000)
        );
        WireGen.Membership.ForAll(
            envelope => Check(MembershipCodec.Encode(envelope), MessageSize.Of(envelope.FromAddress, envelope.Message)),
            iter: Suite.SampleSize(20_000)
        );
        WireGen.Overlay.ForAll(
            envelope => Check(OverlayCodec.Encode(envelope), MessageSize.Of(envelope.From, envelope.Message)),
            iter: Suite.SampleSize(20_000)
        );
        WireGen.Broadcast.ForAll(
            envelope => Check(BroadcastCodec.Encode(envelope), MessageSize.Of(envelope.From, envelope.Message)),
            iter: Suite.SampleSize(20_000)
        );
    }

    private static void Check(IMessage written, int counted)
    {
        var bytes = written.CalculateSize();
        Assert.True(bytes <= counted, $"{written.Descriptor.Name} takes {bytes} bytes; {counted} are counted");
    }
}
