using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.Tests.Simulator;

/// <summary>
/// Tests how an event stream is recorded in a history. A history is the record of what clients requested and saw during a run.
/// </summary>
public sealed class WatchSessionTests
{
    private static readonly TimeSpan Begin = TimeSpan.Zero;
    private static readonly TimeSpan Later = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan End = TimeSpan.FromSeconds(2);

    [Fact]
    public void New_state_replaces_the_previous_list()
    {
        var session = new WatchSession(0, "room");
        session.State(Shown(Begin, "ref1", "ref2"), Begin);
        session.State(Shown(Later, "ref2", "ref3"), Later);

        Assert.Equal(
            [
                ("ref1", new Span(Begin, Later)),
                ("ref2", new Span(Begin, Later)),
                ("ref2", new Span(Later, End)),
                ("ref3", new Span(Later, End)),
            ],
            session.Shown.Select(shown => (shown.Ref, session.SpanOf(shown, End)))
        );
        Assert.Equal(
            [WatchSession.Digest(["ref1", "ref2"]), WatchSession.Digest(["ref2", "ref3"])],
            session.Steps.Select(step => step.Digest)
        );
    }

    [Fact]
    public void Duplicate_join_or_unmatched_leave_is_a_violation()
    {
        var session = new WatchSession(0, "room");
        session.State(Shown(Begin, "ref1"), Begin);

        Assert.Throws<CheckFailedException>(() => session.Diff(Shown(Later, "ref1"), [], Later));
        Assert.Throws<CheckFailedException>(() => session.Diff([], [("alice", "ref2")], Later));
        Assert.Throws<CheckFailedException>(() => session.Diff([], [("bob", "ref1")], Later));
    }

    private static IEnumerable<ShownPresence> Shown(TimeSpan at, params string[] refs) =>
        refs.Select(one => new ShownPresence("alice", one, 1, 0, at));
}
