using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Handlers;

namespace PresenceTracker.Tests.Library.Handlers;

/// <summary>
/// Whether a starting node sends a reset to a <c>OneNode</c> handler. A reset tells the handler to discard its earlier state, and is
/// followed by a join for every presence. Each node with the handler registers as a presence whose meta is its status. The test writes the
/// status of the other node.
/// </summary>
public sealed class HandlerStartTests() : SeveralNodesTest(count: 2)
{
    private const string Fields = """ "startedAt":"2000-01-01T00:00:00Z","clock":"2000-01-01T00:00:00Z","round":0,"view":1 """;
    private const string Resetting = $$"""{{{Fields}},"behindSeconds":0,"resetBefore":"2000-01-01T00:00:00Z"}""";

    private readonly string _key = typeof(OneNodeHandler).ToString();
    private readonly Owner _owner = Owner.Connection("presence handler");
    private readonly OneNodeHandler _handler = new();

    /// <param name="other">The meta of the other node. An empty one is not a status.</param>
    [Theory]
    [InlineData("{}", 1)]
    [InlineData($$"""{{{Fields}}}""", 0)]
    [InlineData(Resetting, 0)]
    public async Task Node_sends_a_reset_unless_another_one_is_already_reporting(string other, int resets)
    {
        using var service = await StartAsync(other);

        await service.StopAsync(default).InTime();

        Assert.Equal(resets, _handler.Resets.Count);
    }

    [Fact]
    public async Task Node_takes_over_the_reset_of_a_node_that_stops_before_delivering_it()
    {
        using var service = await StartAsync(Resetting);

        await A.UntrackAsync(Tracker.HandlersTopic, _key, _owner);

        await Expect.UntilAsync(
            () =>
                B.List(Tracker.HandlersTopic)
                    .Any(node => node.Node == B.Self && $"{node.Meta}".Contains("resetBefore", StringComparison.Ordinal)),
            "the node to announce the reset"
        );
        await service.StopAsync(default).InTime();
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task Changes_are_reported_that_happen_while_the_node_waits_for_an_older_node_to_register()
    {
        var younger = A.Self.Incarnation < B.Self.Incarnation ? B : A;
        using var service = new PresenceHandlerService(younger, [_handler], NullLogger<PresenceHandlerService>.Instance);

        // Each shard handles the subscription before the later writes.
        var starting = service.StartingAsync(default);
        await younger.TrackAsync("room:1", "ann", _owner);
        await younger.UntrackAsync("room:1", "ann", _owner);
        await starting.InTime();

        Assert.Equal(PresenceEventKind.Joined, (await _handler.Changes.ReadAsync().AsTask().InTime()).Kind);
        Assert.Equal(PresenceEventKind.Left, (await _handler.Changes.ReadAsync().AsTask().InTime()).Kind);
        await service.StopAsync(default).InTime();
    }

    private async Task<PresenceHandlerService> StartAsync(string other)
    {
        await A.TrackAsync(Tracker.HandlersTopic, _key, _owner, Metas.Parse(other));
        await Expect.UntilAsync(() => B.Count(Tracker.HandlersTopic).Metas == 1, "the other node to be listed");
        var service = new PresenceHandlerService(B, [_handler], NullLogger<PresenceHandlerService>.Instance);
        await service.StartingAsync(default).InTime();
        return service;
    }
}
