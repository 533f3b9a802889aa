using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// Decides when a starting node has the states of all rooms, and reports that once, with <see cref="RoomsLoaded"/>. Its neighbors may be
/// starting too, so a node calls its own table complete only after it has received a complete one. The first node begins that chain.
/// </summary>
internal sealed class RoomLoading(TableSync<string, RoomValue> sync)
{
    // The wait ends after a period in which no rows have arrived, or after this many.
    private const int PeriodsMax = 12;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private int _periods;
    private bool _isSynced;
    private bool _hasReceivedRows;
    private bool _isLoaded;

    /// <summary>Sees each message of <see cref="RoomsPart"/>, after that class has handled it.</summary>
    public void Observe(object message, IPartContext context)
    {
        if (_isLoaded)
            return;

        _hasReceivedRows |= message is TableMessageReceived(_, TableMessage.RoomPage({ IsLast: false, Rows.IsEmpty: false }));
        var isOverdue = message is PeriodEnded && (!_hasReceivedRows || _periods == PeriodsMax);
        var beginsPeriod = message is PeriodEnded || (message is GossipEffect.BecameSynced && !_isSynced);
        _isSynced |= beginsPeriod;
        var hasNoSource = message is GossipEffect.BecameSynced { IsFirst: true } || (_isSynced && !sync.LivePeers.Any());
        sync.IsComplete |= isOverdue || hasNoSource || sync.HasAnyPeersTable;
        _isLoaded = isOverdue || (_isSynced && sync.IsComplete && sync.HasNeighborsTables);
        if (_isLoaded)
        {
            context.Execute(new RoomsLoaded());
        }
        else if (beginsPeriod)
        {
            (_periods, _hasReceivedRows) = (_periods + 1, false);
            context.Schedule(new PeriodEnded(), Period);
        }
    }

    public sealed record PeriodEnded;
}

/// <summary>The effect that ends a starting node's wait for the states of its neighbors.</summary>
internal sealed record RoomsLoaded;
