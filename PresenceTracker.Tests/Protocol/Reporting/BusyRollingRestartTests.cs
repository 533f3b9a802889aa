namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>Rolling restarts of a simulated cluster with a webhook, while users join and leave at random.</summary>
public sealed class BusyRollingRestartTests
{
    private const int Nodes = 3;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 10)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Receiver_ends_up_correct_without_a_reset(int seed)
    {
        var random = new Random(seed);
        var cluster = new ReportingScenario(Nodes);
        HashSet<(int Slot, string Key)> tabs = [];

        for (var slot = 0; slot < Nodes; slot++)
        {
            MoveUsers(stopped: null);
            cluster.Stop(slot);
            tabs.RemoveWhere(tab => tab.Slot == slot);
            MoveUsers(stopped: slot);
            cluster.Start(slot);
        }

        cluster.AssertConverges([.. tabs.Select(tab => tab.Key).Distinct()]);
        Assert.Equal(0, cluster.Resets);

        void MoveUsers(int? stopped)
        {
            for (var moves = random.Next(20); moves > 0; moves--)
            {
                var tab = (Slot: random.Next(Nodes), Key: $"user-{random.Next(8)}");
                if (tabs.Remove(tab))
                    cluster.Leave(tab.Slot, tab.Key);
                else if (tab.Slot != stopped && tabs.Add(tab))
                    cluster.Join(tab.Slot, tab.Key, leaveGrace: TimeSpan.FromSeconds(random.Next(6)));
            }
        }
    }
}
