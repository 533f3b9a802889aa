using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>Node B runs on a free port, because the default address, <see cref="OwnAddress"/>, was in use.</summary>
public sealed class DefaultPortTests
{
    private static readonly DefaultPortOptions Holder = new("chat", "v1", "old process");
    private static readonly DefaultPortOptions Replacement = Holder with { Process = "new process", HeldAddress = OwnAddress };

    private readonly CoreDriver _moved = new(Options() with { DefaultPort = Replacement }, B);

    [Theory]
    [InlineData("chat", "v1", "old process", true)]
    [InlineData("shop", "v1", "old process", false)]
    [InlineData("chat", "v2", "old process", false)]
    [InlineData("chat", "v1", "new process", false)]
    public void A_node_joins_only_another_process_of_its_application(string application, string folder, string process, bool joins)
    {
        var holder = Started(Options() with { DefaultPort = new(application, folder, process) });

        var effects = Connect(holder);

        Assert.Equal((joins, joins), (holder.Core.Members.Any(), _moved.Core.Members.Any()));
        Assert.Empty(effects.OfType<MembershipEffect.StopNode>());
        Assert.Empty(effects.OfType<MembershipEffect.ReportViolation>());
        Assert.Empty(effects.OfType<MembershipEffect.SeedsContacted>().Last().Unanswered);
    }

    [Fact]
    public void A_copy_in_another_folder_stops_if_the_holder_has_peers()
    {
        var holder = Started(Options() with { DefaultPort = Holder with { Folder = "v2" } });
        holder.Join(C);

        Assert.Single(Connect(holder).OfType<MembershipEffect.StopNode>());
    }

    [Fact]
    public void Another_application_that_takes_the_port_later_is_not_admitted()
    {
        Connect(Started(Options() with { DefaultPort = Holder }));
        var successor = Node(OwnAddress, counter: 200);

        var effects = _moved.Receive(Hello(successor, target: B.Address));

        Assert.Empty(effects.Sent<MembershipMessage.Welcome>());
        Assert.DoesNotContain(_moved.Core.Members, member => member.Node == successor);
    }

    [Fact]
    public void A_silent_holder_delays_the_start_for_5_s_and_is_then_contacted_for_30_s()
    {
        _moved.Feed(new MembershipInput.Started());

        Assert.Empty(_moved.Advance(4 * Second).OfType<MembershipEffect.SeedsContacted>());
        Assert.Empty(Assert.Single(_moved.Advance(2 * Second).OfType<MembershipEffect.SeedsContacted>()).Unanswered);
        Assert.NotEmpty(_moved.Advance(30 * Second).Sent<MembershipMessage.Hello>());
        Assert.Empty(_moved.Advance(60 * Second).Sent<MembershipMessage.Hello>());
    }

    /// <returns>The effects of both nodes.</returns>
    private List<MembershipEffect> Connect(CoreDriver holder)
    {
        var answer = holder.Receive(Assert.Single(_moved.Feed(new MembershipInput.Started()).Sent<MembershipMessage.Hello>()).Message);
        var received = answer.OfType<MembershipEffect.SendMessage>().Where(sent => sent.Address == B.Address);
        return [.. answer, .. received.SelectMany(sent => _moved.Feed(new MembershipInput.MessageReceived(OwnAddress, sent.Message)))];
    }
}
