using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.Tests.Simulation;

/// <summary>Tests how an event stream is recorded in a history.</summary>
public sealed class WatchSessionTests
{
    private static readonly TimeSpan Begin = TimeSpan.Zero;
    private static readonly TimeSpan Again = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan End = TimeSpan.FromSeconds(2);

    [Fact]
    public void New_state_replaces_the_previous_list()
    {
        var session = new WatchSession(0, "room");
        session.State(Shown(Begin, "ref1", "ref2"), Begin);
        session.State(Shown(Again, "ref2", "ref3"), Again);

        Assert.Equal(
            [
                ("ref1", new Span(Begin, Again)),
                ("ref2", new Span(Begin, Again)),
                ("ref2", new Span(Again, End)),
                ("ref3", new Span(Again, End)),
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

        Assert.Throws<CheckFailedException>(() => session.Diff(Shown(Again, "ref1"), [], Again));
        Assert.Throws<CheckFailedException>(() => session.Diff([], [("alice", "ref2")], Again));
        Assert.Throws<CheckFailedException>(() => session.Diff([], [("bob", "ref1")], Again));
    }

    private static IEnumerable<ShownPresence> Shown(TimeSpan at, params string[] refs) =>
        refs.Select(one => new ShownPresence("alice", one, 1, 0, at));
}
