using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>The leave grace of a lost connection, while new connections wait for admission to its node.</summary>
public sealed class AdmissionHoldTests
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);

    private readonly CoreDriver _core = new();

    public AdmissionHoldTests() => _core.Track("alice", Grace);

    [Fact]
    public void A_new_hold_does_not_extend_a_leave_whose_timer_is_late()
    {
        _core.Write(new WriteOperation.Disconnect(Id("alice")));
        Assert.Empty(EndedWhileClientsWait(seconds: 59));

        _core.Pause(TimeSpan.FromSeconds(2));

        Assert.Equal([Id("alice")], EndedWhileClientsWait(seconds: 1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_closed_tab_is_held_only_if_its_user_has_no_other_visible_one(bool isOtherInvisible)
    {
        var other = Id("alice") with { Owner = "connection:c2" };
        _core.Write(new WriteOperation.Track(other, "other", Meta.Empty, Grace, OrUpdate: false) { IsInvisible = isOtherInvisible });
        _core.Write(new WriteOperation.Disconnect(Id("alice")));

        Assert.Equal(isOtherInvisible ? [] : [Id("alice")], EndedWhileClientsWait(seconds: 3));
    }

    [Fact]
    public void A_kick_ends_a_held_presence_at_once()
    {
        _core.Write(new WriteOperation.Disconnect(Id("alice")));
        Assert.Empty(EndedWhileClientsWait(seconds: 10));

        var diffs = Diffs(_core.Write(new WriteOperation.Untrack(Id("alice"), RemovalCause.Removed)));

        Assert.Equal(["alice"], Assert.Single(diffs).KeysLeft);
    }

    private List<PresenceId> EndedWhileClientsWait(int seconds)
    {
        List<ReplicationEffect> effects = [];
        for (var second = 0; second < seconds; second++)
            effects.AddRange([.. _core.Feed(new ReplicationInput.ClientsWaiting()), .. _core.Advance(TimeSpan.FromSeconds(1))]);
        return [.. effects.OfType<ReplicationEffect.EndedAutomatically>().Select(ended => ended.Id)];
    }
}
