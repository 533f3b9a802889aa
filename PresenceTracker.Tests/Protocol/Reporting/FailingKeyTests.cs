using PresenceTracker.Simulator.Reporting;

namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>A simulated cluster whose handler throws on one key.</summary>
public sealed class FailingKeyTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void Other_keys_are_reported_meanwhile_and_the_failing_one_ends_up_correct(bool stays, bool isReporterReplaced)
    {
        var cluster = new ReportingScenario(nodes: 3, bytesMax: 100_000);
        cluster.Receiver.ThrowsOn = key => key == "mallory";
        for (var visit = 0; visit < 150; visit++)
        {
            cluster.Join(slot: 0, "mallory");
            cluster.Leave(slot: 0, "mallory");
        }

        if (stays)
            cluster.Join(slot: 0, "mallory");
        cluster.Join(slot: 0, "ann");
        cluster.Pass(seconds: 1);
        var ann = Enumerable.Range(0, ReportingScenario.Rooms).Select(room => ReceiverState.NameOf($"room:{room}", "ann"));
        Assert.Equal(ann.Order(), cluster.OnlineAtReceiver.Order());

        if (isReporterReplaced)
            cluster.Replace(slot: 1);
        cluster.Receiver.ThrowsOn = null;
        cluster.AssertConverges(stays ? ["ann", "mallory"] : ["ann"]);
    }
}
