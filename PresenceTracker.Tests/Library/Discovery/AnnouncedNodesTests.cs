using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>
/// The addresses that multicast discovery has received. <c>Record</c> returns whether an address is new, or null if the table is full.
/// </summary>
public sealed class AnnouncedNodesTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly AnnouncedNodes _nodes;

    public AnnouncedNodesTests() => _nodes = new AnnouncedNodes(countMax: 2, TimeSpan.FromMinutes(3), _clock);

    [Fact]
    public void An_address_expires_unless_it_is_announced_again()
    {
        Assert.True(_nodes.Record("b:1"));
        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.True(_nodes.Record("a:1"));
        Assert.Equal(["a:1", "b:1"], _nodes.GetAddresses().AsEnumerable());

        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(["a:1"], _nodes.GetAddresses().AsEnumerable());

        Assert.False(_nodes.Record("a:1"));
        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(["a:1"], _nodes.GetAddresses().AsEnumerable());
    }

    [Fact]
    public void A_full_table_drops_new_addresses_until_others_expire()
    {
        _nodes.Record("a:1");
        _clock.Advance(TimeSpan.FromMinutes(2));
        _nodes.Record("b:1");

        Assert.Null(_nodes.Record("c:1"));
        Assert.False(_nodes.Record("b:1"));
        Assert.Equal(["a:1", "b:1"], _nodes.GetAddresses().AsEnumerable());

        _clock.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(["b:1"], _nodes.GetAddresses().AsEnumerable());
        Assert.True(_nodes.Record("c:1"));
    }
}
