using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

public sealed class MembershipCoreTests
{
    [Fact]
    public void Started_must_be_the_first_input_and_cannot_be_repeated()
    {
        var driver = new CoreDriver();
        Assert.Throws<InvalidOperationException>(() => driver.Feed(new MembershipInput.LeaveRequested()));

        driver.Feed(new MembershipInput.Started());
        Assert.Throws<InvalidOperationException>(() => driver.Feed(new MembershipInput.Started()));
    }

    [Fact]
    public void All_invalid_options_are_reported_in_one_exception()
    {
        var options = new MembershipOptions
        {
            ClusterName = "",
            ShardCount = 257,
            Swim = SwimOptions.Lan with { SuspicionAlpha = 0 },
        };

        var message = Assert.Throws<ArgumentException>(() => new CoreDriver(options)).Message;

        Assert.Contains("ClusterName", message, StringComparison.Ordinal);
        Assert.Contains("ShardCount must be 1 to 256, but is 257", message, StringComparison.Ordinal);
        Assert.Contains("SuspicionAlpha must be 1 to 100, but is 0", message, StringComparison.Ordinal);
        Assert.Contains("b", Assert.Throws<ArgumentException>(() => new CoreDriver(Options("b"))).Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() => new CoreDriver(self: Node("no-port", counter: 1)));
    }

    [Fact]
    public void Seed_change_contacts_new_seeds_immediately_and_forgets_removed_seeds_that_never_responded()
    {
        var driver = Started("b:1", "c:1");
        driver.Receive(Welcome(B));

        var effects = driver.Feed(new MembershipInput.SeedsChanged(["d:1", "b:1"]));

        Assert.Equal(["d:1"], effects.ReceiversOf<MembershipMessage.Hello>());
        Assert.Equal(["d:1"], Assert.Single(effects.OfType<MembershipEffect.SeedsContacted>()).Unanswered.ToArray());
        Assert.Equal(["d:1"], driver.Advance(Second).ReceiversOf<MembershipMessage.Hello>());
        Assert.Throws<ArgumentException>(() => driver.Feed(new MembershipInput.SeedsChanged(["d"])));
        Assert.Equal(["d:1"], driver.Advance(Second).ReceiversOf<MembershipMessage.Hello>());
    }

    [Fact]
    public void Core_that_starts_at_time_zero_contacts_its_seeds()
    {
        var core = new MembershipCore(Options("b:1"), Node(OwnAddress, counter: 1), new(1));
        var effects = new List<MembershipEffect>();
        core.Handle(new MembershipInput.Started(), new MonotonicTime(0), effects);
        Assert.Contains(effects, effect => effect is MembershipEffect.SendMessage { Address: "b:1" });
    }
}
