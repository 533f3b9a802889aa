using PresenceTracker.Messages;

namespace PresenceTracker.Tests.Library.Messages;

public sealed class ThreeNodeMessageTests(StallFreeClock clock) : SeveralNodesTest(count: 3), IClassFixture<StallFreeClock>
{
    protected override TimeProvider Clock => clock;

    private Tracker C => Nodes[2].Tracker;

    [Fact]
    public async Task Messages_of_any_size_reach_subscribers_on_all_nodes_in_order()
    {
        await using var atA = await A.SubscribeMessagesAsync("room:1");
        await using var atB = await B.SubscribeMessagesAsync("room:1");
        await using var atC = await C.SubscribeMessagesAsync("room:1");
        var texts = Enumerable.Range(0, 40).Select(i => new string((char)('a' + (i % 26)), i % 10 == 9 ? 900_000 : i)).ToList();
        _ = Task.Run(async () =>
        {
            foreach (var text in texts)
            {
                await A.PublishAsync("room:1", "new_msg", text, sender: "alice");
            }
        });

        foreach (var reader in new[] { atA, atB, atC })
        {
            var received = await reader.TakeAsync(texts.Count);
            Assert.Equal(texts, received.Select(message => message.As<string>()));
            Assert.All(received, message => Assert.Equal(("room:1", "new_msg", "alice"), (message.Topic, message.Name, message.Sender)));
        }
    }

    [Fact]
    public async Task A_channel_sends_to_one_or_all_nodes_and_reports_a_node_that_leaves()
    {
        await using var atA = await A.OpenChannelAsync("backplane");
        await using var atB = await B.OpenChannelAsync("backplane");
        await using var atC = await C.OpenChannelAsync("backplane");
        await using var other = await B.OpenChannelAsync("other");
        await Assert.ThrowsAsync<InvalidOperationException>(() => B.OpenChannelAsync("other"));

        await atA.SendAsync("to C"u8.ToArray(), C.Self);
        await atA.SendAsync("to all"u8.ToArray());

        Assert.Equal(["to all"], await TextsAsync(atB, 1));
        Assert.Equal(["to C", "to all"], await TextsAsync(atC, 2));
        var c = C.Self;
        await Nodes[2].DisposeAsync();
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        var last = await atA.Messages(timeout.Token).FirstAsync(message => message.Kind != NodeMessageKind.Reachable, timeout.Token);
        Assert.Equal((c, NodeMessageKind.Unreachable), (last.From, last.Kind));
    }

    [Fact]
    public async Task An_unread_channel_drops_messages_without_blocking_other_readers()
    {
        await using var atA = await A.OpenChannelAsync("long");
        await using var unread = await B.OpenChannelAsync("long");
        await using var read = await B.SubscribeMessagesAsync("room:1");
        for (var i = 0; i < 12; i++)
        {
            await atA.SendAsync(new byte[1_000_000], B.Self);
        }

        await A.PublishAsync("room:1", "new_msg", "hello");
        Assert.Equal("hello", (await read.TakeAsync(1))[0].As<string>());
        Assert.InRange(unread.Dropped, 1, 8);

        // The reader gets its backlog first, and then new messages.
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        var messages = unread
            .Messages(timeout.Token)
            .Where(message => message.Kind == NodeMessageKind.Content)
            .GetAsyncEnumerator(timeout.Token);
        for (var i = unread.Dropped; i < 12; i++)
        {
            Assert.True(await messages.MoveNextAsync());
        }

        await atA.SendAsync("last"u8.ToArray(), B.Self);
        Assert.True(await messages.MoveNextAsync());
        Assert.Equal("last"u8, messages.Current.Content.Span);
    }

    private static async Task<List<string>> TextsAsync(NodeChannel channel, int count)
    {
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        return await channel
            .Messages(timeout.Token)
            .Where(message => message.Kind == NodeMessageKind.Content)
            .Take(count)
            .Select(message => Encoding.UTF8.GetString(message.Content.Span))
            .ToListAsync(timeout.Token);
    }
}
