using PresenceTracker.Views;

namespace PresenceTracker.Tests.Library.Reading;

/// <summary>Pages and counts for a viewer that hides many keys of a topic.</summary>
public sealed class LongBlockListTests(SingleNode node) : IClassFixture<SingleNode>
{
    private readonly string _topic = node.NewTopic();

    [Theory]
    [InlineData(0)]
    [InlineData(25)]
    [InlineData(100)]
    public async Task Many_pages_of_one_viewer_read_its_hidden_rows_at_most_once(int firstHidden)
    {
        var order = new CountingOrder(await TrackAsync(KeysFrom(0, count: 1_100), "phone"));
        var hidden = HiddenKeys.Of(KeysFrom(firstHidden, count: 1_000));
        var reader = new PageReader(order);

        for (var offset = 0; offset < 20; offset++)
        {
            var page = reader.Read(ViewQuery.ForPage(_topic, offset, limit: 30), hidden);
            Assert.Equal(order.State.Keys.Except(hidden).Skip(offset).Take(30), page.Rows.Select(row => row.Key));
        }

        Assert.InRange(order.RowsRead, 30, order.State.KeyCount + (20 * 30));
    }

    [Theory]
    [InlineData(20)]
    [InlineData(200)]
    [InlineData(2_100)]
    public async Task An_adjusted_count_equals_a_recount_after_joins_and_after_leaves(int changedKeys)
    {
        var smaller = await TrackAsync(KeysFrom(0, count: 10), "phone");
        var larger = await TrackAsync(KeysFrom(5, changedKeys), "laptop");
        var hidden = HiddenKeys.Of([.. KeysFrom(3, count: 4), .. KeysFrom(changedKeys, count: 50)]);

        Assert.Equal(hidden.CountVisible(larger), new VisibleCounter(smaller, larger).Count(hidden, hidden.CountVisible(smaller)));
        Assert.Equal(hidden.CountVisible(smaller), new VisibleCounter(larger, smaller).Count(hidden, hidden.CountVisible(larger)));
    }

    private static string[] KeysFrom(int first, int count) => [.. Enumerable.Range(first, count).Select(number => $"row{number:D4}")];

    private async Task<TopicView> TrackAsync(string[] keys, string device)
    {
        var owner = Owner.Connection($"{device} in {_topic}");
        await node.Tracker.TrackManyAsync([.. keys.Select(key => new TrackRequest(_topic, key, owner, Meta.Empty))]).InTime();
        return node.Tracker.List(_topic);
    }

    private sealed class CountingOrder(TopicView state) : KeyOrder(state)
    {
        public int RowsRead { get; private set; }

        public override IEnumerable<string> KeysFrom(int index)
        {
            foreach (var key in base.KeysFrom(index))
            {
                RowsRead++;
                yield return key;
            }
        }
    }
}
