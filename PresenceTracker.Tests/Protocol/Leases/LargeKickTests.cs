namespace PresenceTracker.Tests.Protocol.Leases;

/// <summary>A kick that needs several messages to the user's node.</summary>
public sealed class LargeKickTests() : SeveralNodesTest(count: 2)
{
    /// <summary>In the opposite order, a client that reconnects between the two events would be kicked twice.</summary>
    [Fact]
    public async Task Kick_by_user_id_precedes_the_closing_of_the_first_connection()
    {
        const int Presences = 2_500;
        var isUserRemoved = false;
        var wasUserRemovedFirst = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await B.TrackManyAsync([
            .. Enumerable.Range(0, Presences).Select(n => new TrackRequest($"room:{n}", "ann", Owner.Connection($"{n}"), Meta.Empty)),
        ]);
        await Expect.UntilAsync(() => A.GetByKey("ann").Count == Presences, "all presences to replicate");
        var first = A.GetByKey("ann")[0].Owner;
        B.UserRemoved += (_, _) => isUserRemoved = true;
        B.ConnectionRemoved += (id, _) =>
        {
            if ($"connection:{id}" == first)
                wasUserRemovedFirst.TrySetResult(isUserRemoved);
        };

        await A.DisconnectAsync("ann").InTime();

        Assert.True(await wasUserRemovedFirst.Task.InTime());
        Assert.False(B.IsOnline("ann"));
    }
}
