using PresenceTracker.Simulator.Network;
using PresenceTracker.Tests.Library.Wire;

namespace PresenceTracker.Tests.Simulator;

/// <summary>The simulator's size estimates must be upper bounds of the real encoding.</summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class MessageSizeTests
{
    [Fact]
    public void Encoded_messages_never_exceed_their_estimated_size()
    {
        WireGen.Gossip.ForAll(envelope => Check(envelope, MessageSize.Of(envelope.From, envelope.Message)), iter: Suite.SampleSize(20_000));
        WireGen.Membership.ForAll(
            envelope => Check(envelope, MessageSize.Of(envelope.FromAddress, envelope.Message)),
            iter: Suite.SampleSize(20_000)
        );
        WireGen.Overlay.ForAll(
            envelope => Check(envelope, MessageSize.Of(envelope.From, envelope.Message)),
            iter: Suite.SampleSize(20_000)
        );
        WireGen.Broadcast.ForAll(
            envelope => Check(envelope, MessageSize.Of(envelope.From, envelope.Message)),
            iter: Suite.SampleSize(20_000)
        );
    }

    private static void Check(object envelope, int counted)
    {
        var bytes = PresenceSerializer.Encode(envelope).Length;
        Assert.True(bytes <= counted, $"{envelope} takes {bytes} bytes; {counted} are counted");
    }
}
