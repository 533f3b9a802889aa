namespace PresenceTracker.Tests.Protocol.Presences;

/// <summary>
/// Tests the presence types. A ref identifies one version of a presence, and a term is a number that rises when another node takes over a
/// lease. A dot is the sequence number of the write that created a version.
/// </summary>
public sealed class PresenceTests
{
    private static readonly ReplicaId Replica = new(new NodeId("a:1", new Incarnation(1, 1)), 0, 0);
    private static readonly Meta Online = Meta.TryParse("""{"status":"önline"}""", out _)!;

    [Theory]
    [InlineData("connection:c1", "F8x2Qm1A")]
    [InlineData("lease:Zoë 💜", "ref of Zoë")]
    public void Both_constructors_preserve_all_fields(string owner, string @ref)
    {
        var id = new PresenceId("room:1", "zoë", owner);
        var ofStrings = new Presence(Replica, 7, id, @ref, Online, TimeSpan.FromSeconds(3), term: 2);
        var ofBytes = new Presence(
            Replica,
            7,
            "room:1",
            "zoë",
            Encoding.UTF8.GetBytes(owner),
            Encoding.UTF8.GetBytes(@ref),
            Online,
            TimeSpan.FromSeconds(3),
            term: 2
        );

        foreach (var presence in new[] { ofStrings, ofBytes })
        {
            Assert.Equal((id, @ref, Online.ToString()), (presence.Id, presence.Ref, presence.Meta.ToString()));
            Assert.Equal((Replica, 7UL, TimeSpan.FromSeconds(3), 2), (presence.Replica, presence.Dot, presence.LeaveGrace, presence.Term));
            Assert.True(presence.IsOwnedBy(owner));
            Assert.False(presence.IsOwnedBy(owner + "2"));
            Assert.False(presence.IsOwnedBy(owner[..^1] + "?"));
        }

        Assert.True(ofStrings.LooksSameToReaders(ofBytes));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(0, 3)]
    [InlineData(256, 0)]
    [InlineData(256, 3)]
    public void Empty_and_long_refs_are_preserved_with_and_without_a_term(int length, int term)
    {
        var (id, @ref) = (new PresenceId("room:1", "alice", "lease:http"), new string('r', length));

        var presence = new Presence(Replica, 7, id, @ref, Online, TimeSpan.Zero, term);

        Assert.Equal((id, @ref, term, Online.ToString()), (presence.Id, presence.Ref, presence.Term, presence.Meta.ToString()));
    }

    [Fact]
    public void ToString_includes_the_reason_only_for_a_leave()
    {
        var presence = NewPresence(new PresenceId("room:1", "zoë", "connection:c1"), dot: 1);

        Assert.EndsWith(", Reason = NodeLeft }", $"{PresenceEvent.Left(presence, LeaveReason.NodeLeft)}", StringComparison.Ordinal);
        Assert.All([PresenceEvent.Joined(presence), PresenceEvent.Updated(presence, presence)], change =>
            Assert.DoesNotContain("Reason", $"{change}", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Identity_comparer_finds_a_presence_by_its_id_or_by_a_presence_with_the_same_id()
    {
        string[] names = ["a", "ab", "b", "ö", "öb", new string('ü', 300)];
        var presences = new LookupSet<Presence>(PresenceIdentity.Comparer);
        var ids = (from topic in names from key in names from owner in names select new PresenceId(topic, key, owner)).ToList();
        Assert.All(ids, id => Assert.True(presences.Add(NewPresence(id, dot: 1))));

        Assert.All(ids, id =>
        {
            Assert.False(presences.Add(NewPresence(id, dot: 2)));
            Assert.True(presences.TryGet(id, out var found) && found.Id == id && found.Dot == 1);
            Assert.True(presences.TryGet(NewPresence(id, dot: 2), out var same) && ReferenceEquals(same, found));
            Assert.True(presences.Remove(NewPresence(id, dot: 2)));
            Assert.False(presences.TryGet(id, out _));
        });
    }

    private static Presence NewPresence(PresenceId id, ulong dot) => new(Replica, dot, id, "r", Meta.Empty, TimeSpan.Zero);
}
