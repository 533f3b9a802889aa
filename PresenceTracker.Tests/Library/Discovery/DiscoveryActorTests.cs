using Akka.TestKit;
using PresenceTracker.Discovery;
using PresenceTracker.Tests.Library.Actors;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>When the actor polls its sources, and what it reports to the membership actor. On virtual time.</summary>
public sealed class DiscoveryActorTests : VirtualClockTest
{
    private const string SelfAddress = "self.example:1";

    private readonly ScriptedDiscovery _first = new();
    private readonly ScriptedDiscovery _second = new();
    private readonly TestProbe _membershipActor;
    private readonly IActorRef _actor;

    public DiscoveryActorTests()
    {
        _membershipActor = CreateTestProbe();
        _actor = ScriptedDiscovery.StartActor(_membershipActor, SelfAddress, _first, _second);
    }

    [Fact]
    public async Task The_merged_addresses_are_reported_whenever_they_change()
    {
        await AnswerAsync(_first, DiscoveryResult.Of(["b:1", "c:1"]));
        await ExpectReportAsync(["b:1", "c:1"], awaitsMore: false);

        await AnswerAsync(_second, DiscoveryResult.Of(["c:1", "d:1"]));
        await ExpectReportAsync(["b:1", "c:1", "d:1"], awaitsMore: false);

        await AdvanceAsync(seconds: 1);
        await AnswerAsync(_first, DiscoveryResult.Of(["b:1", "c:1"]));
        await AnswerAsync(_second, DiscoveryResult.Of(["d:1", "e:1"]));
        await ExpectReportAsync(["b:1", "c:1", "d:1", "e:1"], awaitsMore: false);
    }

    [Fact]
    public async Task More_nodes_are_awaited_until_every_source_has_succeeded_once()
    {
        await AnswerAsync(_first, DiscoveryResult.Of([SelfAddress]));
        await ExpectReportAsync([SelfAddress], awaitsMore: true);
        await AnswerAsync(_second, DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, "nothing"));
        await AdvanceAsync(seconds: 1);
        await AnswerAsync(_first, DiscoveryResult.Of([SelfAddress]));
        await AnswerAsync(_second, DiscoveryResult.Of([]));

        await ExpectReportAsync([SelfAddress], awaitsMore: false);
    }

    [Fact]
    public async Task A_failing_source_keeps_its_last_result_and_its_errors_are_counted()
    {
        using var metrics = new MeterProbe(SelfAddress);
        await AnswerAsync(_first, DiscoveryResult.Of(["b:1"]));
        await ExpectReportAsync(["b:1"], awaitsMore: false);

        await AdvanceAsync(seconds: 1);
        await AnswerAsync(_first, DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, "no server"));
        await AnswerAsync(_second, DiscoveryResult.Of(["c:1"]));

        await ExpectReportAsync(["b:1", "c:1"], awaitsMore: false);
        Assert.Equal(1, metrics.Read("presence.discovery.faults", "source=Dns", "kind=Unresolved"));
    }

    [Fact]
    public async Task Polls_run_every_second_at_first_and_then_at_the_configured_interval()
    {
        for (var polls = 1; polls <= DiscoveryActor.StartupPolls; polls++)
        {
            await AnswerAsync(_first, DiscoveryResult.Of([]));
            Assert.False(_first.HasPendingPoll);
            await AdvanceAsync(polls < DiscoveryActor.StartupPolls ? 1 : 4.9);
        }

        Assert.False(_first.HasPendingPoll);
        await AdvanceAsync(seconds: 0.1);
        var unanswered = await _first.NextPollAsync();
        await AdvanceAsync(seconds: 60);
        Assert.False(_first.HasPendingPoll);
        await ScriptedDiscovery.AnswerAsync(unanswered, DiscoveryResult.Of([]));
    }

    [Fact]
    public async Task A_change_notification_triggers_a_poll_but_polls_never_overlap()
    {
        var poll = await _first.NextPollAsync();
        for (var hints = 0; hints < 100; hints++)
        {
            _first.Changed();
        }

        await SettleAsync();
        Assert.False(_first.HasPendingPoll);
        await ScriptedDiscovery.AnswerAsync(poll, DiscoveryResult.Of([]));

        // The notifications during the first poll cause exactly one more.
        await AnswerAsync(_first, DiscoveryResult.Of([]));
        Assert.False(_first.HasPendingPoll);
        _first.Changed();
        await AnswerAsync(_first, DiscoveryResult.Of(["b:1"]));
        await ExpectReportAsync(["b:1"], awaitsMore: false);
    }

    [Fact]
    public async Task Stopping_the_actor_disposes_its_sources()
    {
        Watch(_actor);
        Sys.Stop(_actor);
        await ExpectTerminatedAsync(_actor);

        Assert.True(_first.IsDisposed && _second.IsDisposed);
    }

    private async Task AnswerAsync(ScriptedDiscovery discovery, DiscoveryResult result)
    {
        var poll = await discovery.NextPollAsync();

        // The actor must await the result before it is set. Otherwise the result could arrive after the second SettleAsync.
        await SettleAsync();
        await ScriptedDiscovery.AnswerAsync(poll, result);
        await SettleAsync();
    }

    private async Task ExpectReportAsync(string[] addresses, bool awaitsMore)
    {
        var report = await _membershipActor.ExpectMsgAsync<Discovered>(Expect.WaitTimeout);
        Assert.Equal(addresses, report.Addresses.AsEnumerable());
        Assert.Equal(awaitsMore, report.AwaitsMore);
    }

    private Task AdvanceAsync(double seconds) => AdvanceAsync(_actor, TimeSpan.FromSeconds(seconds));

    private Task SettleAsync() => SettleAsync(_actor);
}
