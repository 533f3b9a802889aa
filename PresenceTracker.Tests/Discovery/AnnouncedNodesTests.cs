using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Discovery;

public sealed class AnnouncedNodesTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly AnnouncedNodes _heard;

    public AnnouncedNodesTests() => _heard = new AnnouncedNodes(countMax: 2, TimeSpan.FromMinutes(3), _clock);

    [Fact]
    public void What_is_not_heard_of_again_is_forgotten()
    {
        Assert.True(_heard.Record("b:1"));
        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.True(_heard.Record("a:1"));
        Assert.Equal(["a:1", "b:1"], _heard.GetAddresses().AsEnumerable());

        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(["a:1"], _heard.GetAddresses().AsEnumerable());

        Assert.False(_heard.Record("a:1"));
        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(["a:1"], _heard.GetAddresses().AsEnumerable());
    }

    [Fact]
    public void More_than_there_is_room_for_is_not_remembered_until_others_are_forgotten()
    {
        _heard.Record("a:1");
        _clock.Advance(TimeSpan.FromMinutes(2));
        _heard.Record("b:1");

        Assert.Null(_heard.Record("c:1"));
        Assert.False(_heard.Record("b:1"));
        Assert.Equal(["a:1", "b:1"], _heard.GetAddresses().AsEnumerable());

        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(["b:1"], _heard.GetAddresses().AsEnumerable());
        Assert.True(_heard.Record("c:1"));
    }
}
