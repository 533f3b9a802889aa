using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>When writes of several callers share a batch, each gets the result that it would get alone.</summary>
public sealed class SharedBatchTests
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);
    private static readonly Meta Away = Meta.TryParse("""{"away":true}""", out _)!;

    [Fact]
    public void Update_returns_its_own_result_even_if_the_next_write_in_the_batch_untracks_the_presence()
    {
        var core = new CoreDriver();
        core.Track("alice");

        var effects = WriteInOneBatch(
            core,
            new WriteOperation.Update(Id("alice"), "r2", Away, ExpectedRef: null),
            new WriteOperation.Untrack(Id("alice"), RemovalCause.OwnerDied)
        );

        var answers = effects.OfType<ReplicationEffect.Written>().ToList();
        Assert.Equal([1UL, 2UL], answers.Select(answer => answer.Token));
        Assert.Equal(
            (new TrackResult(TrackStatus.Updated, "r2"), $"{Away}"),
            (answers[0].Results[0].Result, $"{answers[0].Results[0].Presence!.Meta}")
        );
        Assert.Equal(new WriteResult(new TrackResult(TrackStatus.Untracked, null), null), answers[1].Results[0]);
        var diff = Assert.Single(Assert.Single(effects.OfType<ReplicationEffect.Publish>()).Batch.Diffs);
        Assert.Equal([PresenceEventKind.Updated, PresenceEventKind.Left], diff.Events.Select(change => change.Kind));
        Assert.Empty(diff.After);
    }

    [Fact]
    public void Presence_that_is_tracked_and_replaced_in_one_batch_is_reported_as_ended_after_the_write_results()
    {
        var core = new CoreDriver();

        var effects = WriteInOneBatch(
            core,
            Track("connection:c1"),
            new WriteOperation.Disconnect(IdOf("connection:c1")),
            Track("connection:c2")
        );

        Assert.Equal(
            ["Tracked connection:c1", "Tracked connection:c1", "Tracked connection:c2", "ended connection:c1"],
            effects.Select(Describe).OfType<string>()
        );
    }

    private static List<ReplicationEffect> WriteInOneBatch(CoreDriver core, params WriteOperation[] operations) =>
        core.Feed(
            new ReplicationInput.Writes([
                .. operations.Select((operation, i) => new ReplicationInput.Write((ulong)i + 1, [operation], MayBeRejected: true)),
            ])
        );

    private static WriteOperation Track(string owner) =>
        new WriteOperation.Track(IdOf(owner), $"ref of {owner}", Meta.Empty, Grace, OrUpdate: false);

    private static PresenceId IdOf(string owner) => new(Room, "alice", owner);

    private static string? Describe(ReplicationEffect effect) =>
        effect switch
        {
            ReplicationEffect.Written written => $"{written.Results[0].Result.Status} {written.Results[0].Presence!.Owner}",
            ReplicationEffect.EndedAutomatically ended => $"ended {ended.Id.Owner}",
            _ => null,
        };
}
