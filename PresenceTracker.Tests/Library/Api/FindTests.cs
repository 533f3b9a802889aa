namespace PresenceTracker.Tests.Library.Api;

/// <summary>Queries across all topics.</summary>
[Collection(SingleNodeCollection.Name)]
public sealed class FindTests(SingleNode node)
{
    private readonly Tracker _tracker = node.Tracker;
    private readonly string _topic = node.NewTopic();
    private readonly Owner _owner = Owner.Connection("c1");
    private readonly Owner _other = Owner.Connection("c2");

    [Fact]
    public async Task Topics_and_presence_are_found_by_key()
    {
        var second = node.NewTopic();
        var (alice, bob, nobody) = ($"alice in {_topic}", $"bob in {_topic}", $"nobody in {_topic}");
        await _tracker.TrackAsync(_topic, alice, _owner);
        await _tracker.TrackAsync(_topic, alice, _other);
        await _tracker.TrackAsync(second, alice, _owner);
        await _tracker.TrackAsync(second, bob, _owner);

        Assert.Equal(new[] { _topic, second }.Order(StringComparer.Ordinal), _tracker.TopicsOf(alice));
        Assert.Equal([second], _tracker.TopicsOf(bob));
        Assert.Empty(_tracker.TopicsOf(nobody));
        Assert.Equal(new TopicCount(1, 2), _tracker.Count(_topic));
        Assert.Equal(new TopicCount(0, 0), _tracker.Count(nobody));
        Assert.True(_tracker.IsOnline(bob));
        Assert.Equal(new Dictionary<string, bool> { [alice] = true, [nobody] = false }, _tracker.IsOnline([alice, nobody, alice]));

        await _tracker.UntrackAsync(second, bob, _owner);
        await _tracker.UntrackAsync(_topic, alice, _owner);

        Assert.False(_tracker.IsOnline(bob));
        Assert.Equal(new[] { _topic, second }.Order(StringComparer.Ordinal), _tracker.TopicsOf(alice));
    }

    [Fact]
    public async Task Nonempty_topics_are_listed_by_prefix()
    {
        // Enough topics to span several shards.
        var topics = Enumerable.Range(1, 9).Select(i => $"{_topic}:{i}").ToArray();
        await _tracker.TrackManyAsync([.. topics.Reverse().Select(topic => new TrackRequest(topic, "alice", _owner, Meta.Empty))]);
        await _tracker.TrackAsync(topics[3], "bob", _owner);

        var listed = _tracker.Topics($"{_topic}:");

        Assert.Equal(topics, listed.Select(topic => topic.Topic));
        Assert.Equal([1, 1, 1, 2, 1, 1, 1, 1, 1], listed.Select(topic => topic.KeyCount));
        Assert.Empty(topics.Except(_tracker.Topics().Select(topic => topic.Topic)));

        await _tracker.UntrackAsync(topics[0], "alice", _owner);
        Assert.Equal(topics[1..], _tracker.Topics($"{_topic}:").Select(topic => topic.Topic));
    }
}
