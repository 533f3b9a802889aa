using Akka.Actor.Dsl;

namespace PresenceTracker.Tests.Library.Api;

/// <summary><see cref="Owner.Of"/> lets code that only has a listed presence update and untrack it.</summary>
public sealed class OwnerOfTests : IDisposable
{
    private const string Room = "room:1";

    private readonly PresenceNode _node = PresenceNode.StartInMemory();

    public void Dispose() => _node.Dispose();

    [Theory]
    [InlineData("connection", true)]
    [InlineData("lease", false)]
    [InlineData("actor", false)]
    public async Task A_listed_presence_can_be_updated_and_ended_by_its_owner(string kind, bool canTrack)
    {
        var tracker = _node.Tracker;
        var owner = kind switch
        {
            "connection" => Owner.Connection("c1"),
            "lease" => Owner.Lease(TimeSpan.FromMinutes(1), "phone"),
            _ => Owner.Actor(_node.System.ActorOf(dsl => dsl.ReceiveAny((_, _) => { }), "session")),
        };
        await tracker.TrackAsync(Room, "alice", owner).InTime();

        var listedOwner = Owner.Of(Assert.Single(tracker.List(Room)));

        Assert.Equal(owner.Id, listedOwner.Id);
        Assert.Equal(TrackStatus.Updated, (await tracker.UpdateAsync(Room, "alice", listedOwner, new { n = 1 }).InTime()).Status);
        if (!canTrack)
        {
            Assert.Contains(
                "Owner.Lease",
                (await Assert.ThrowsAsync<ArgumentException>(() => tracker.TrackAsync(Room, "bob", listedOwner))).Message,
                StringComparison.Ordinal
            );
        }

        Assert.Equal(TrackStatus.Untracked, (await tracker.UntrackAsync(Room, "alice", listedOwner).InTime()).Status);
        Assert.Empty(tracker.List(Room));
    }
}
