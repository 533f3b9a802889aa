using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.Leases;

/// <summary>An application's test whose fake clock never advances, so that no flush timer or timeout ever fires.</summary>
public sealed class FrozenClockTests() : SeveralNodesTest(count: 2)
{
    private const int Joins = 12;

    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));

    protected override TimeProvider Clock { get; } = new FakeTimeProvider();

    [Theory]
    [InlineData(BackendCall.End)]
    [InlineData(BackendCall.RemoveKey)]
    [InlineData(BackendCall.Kick)]
    public async Task An_end_through_the_other_node_returns_after_a_burst_of_joins(BackendCall end)
    {
        for (var join = 1; join <= Joins; join++)
            await A.TrackAsync(Room, $"user{join}", Lease);

        Assert.True(await EndAsync($"user{Joins}").InTime());
        Assert.False(await EndAsync("absent").InTime());
        Assert.Equal(Joins - 1, A.List(Room).MetaCount);

        async Task<bool> EndAsync(string key) =>
            end switch
            {
                BackendCall.End => (await B.UntrackAsync(Room, key, Lease)).Status == TrackStatus.Untracked,
                BackendCall.RemoveKey => (await B.UntrackKeyAsync(Room, key)).Count == 1,
                _ => (await B.DisconnectAsync(key)).Count == 1,
            };
    }
}
