using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>Each step opens (+) or closes (-) an inbound or outbound connection with one peer.</summary>
public sealed class DisplacedConnectionsTests
{
    private const string Peer = "a.example:1";

    [Theory]
    [InlineData("+out +in")]
    [InlineData("+in +in")]
    [InlineData("+out +in -in")]
    [InlineData("+in +in -in -in +in")]
    [InlineData("+in -in +out -in +in")]
    public void Closing_an_inbound_connection_reports_the_one_that_it_displaced(string steps) =>
        Assert.True(After(steps).OnClosed(Peer, isInbound: true));

    /// <summary>Reconnecting then could interrupt a connection attempt, which Akka.Remote would complete and never read.</summary>
    [Theory]
    [InlineData("+in")]
    [InlineData("+in -in +in")]
    [InlineData("+in +out")]
    [InlineData("+out -out +in")]
    [InlineData("+out +in -out")]
    [InlineData("+in +in -in +out")]
    [InlineData("+in +in -in reconnect")]
    public void Closing_an_inbound_connection_reports_nothing_if_no_displaced_one_is_open(string steps) =>
        Assert.False(After(steps).OnClosed(Peer, isInbound: true));

    private static DisplacedConnections After(string steps)
    {
        var connections = new DisplacedConnections();
        foreach (var step in steps.Split(' '))
        {
            if (step == "reconnect")
                connections.OnReconnecting(Peer);
            else if (step[0] == '+')
                connections.OnOpened(Peer, isInbound: step == "+in");
            else
                connections.OnClosed(Peer, isInbound: step == "-in");
        }

        return connections;
    }
}
