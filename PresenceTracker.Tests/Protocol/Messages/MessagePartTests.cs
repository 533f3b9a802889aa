namespace PresenceTracker.Tests.Protocol.Messages;

/// <summary>A large message arrives in parts.</summary>
public sealed class MessagePartTests
{
    private readonly DeliveryCore _core = new(new DeliveryOptions { MessageBytesMax = 1_000 });
    private readonly NodeId _peer = new DeliveryWorld(count: 1, seed: 0).Nodes[0];
    private ulong _sequence;

    public MessagePartTests() => Handle(new DeliveryInput.PeerUp(_peer));

    [Fact]
    public void An_out_of_sequence_part_or_an_oversized_message_is_counted_and_dropped()
    {
        Assert.Equal(
            [new DeliveryEffect.ReportViolation(DeliveryViolation.BrokenMessage, _peer)],
            Receive(new MessagePart(StartsAt: 5, RestBytes: 0, new byte[5]))
        );
        Assert.Equal(
            [new DeliveryEffect.ReportViolation(DeliveryViolation.MessageTooLong, _peer)],
            Receive(new MessagePart(StartsAt: 0, RestBytes: 900, new byte[101]))
        );
        Assert.Equal(
            [new DeliveryEffect.ReportViolation(DeliveryViolation.BrokenMessage, _peer)],
            Receive(new MessagePart(StartsAt: 101, RestBytes: 0, new byte[900]))
        );
        Assert.Empty(Receive(new MessagePart(StartsAt: 0, RestBytes: 900, new byte[100])));
        Assert.Equal(
            1_000,
            Assert
                .IsType<DeliveryEffect.Deliver>(Assert.Single(Receive(new MessagePart(StartsAt: 100, RestBytes: 0, new byte[900]))))
                .Content.Length
        );
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_remaining_parts_from_a_peer_removed_mid_message_are_not_a_violation(int removals)
    {
        Receive(new MessagePart(StartsAt: 0, RestBytes: 900, new byte[100]));
        for (var i = 0; i < removals; i++)
        {
            Handle(new DeliveryInput.PeerGone(_peer, MayReturn: false));
            Handle(new DeliveryInput.PeerUp(_peer));
        }

        Assert.Empty(Receive(new MessagePart(StartsAt: 100, RestBytes: 0, new byte[900])));
        Assert.IsType<DeliveryEffect.Deliver>(Assert.Single(Receive(new MessagePart(StartsAt: 0, RestBytes: 0, new byte[10]))));
    }

    private List<DeliveryEffect> Receive(MessagePart part) =>
        Handle(new DeliveryInput.MessageReceived(_peer, new DeliveryMessage.Frame(1, ++_sequence, [part])));

    private List<DeliveryEffect> Handle(DeliveryInput input)
    {
        var effects = new List<DeliveryEffect>();
        _core.Handle(input, default, effects);
        return [.. effects.Where(effect => effect is DeliveryEffect.Deliver or DeliveryEffect.ReportViolation)];
    }
}
