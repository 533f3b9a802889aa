using PresenceTracker.Simulator.Histories;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Leases;

/// <summary>The calls that a backend can make for a lease.</summary>
public enum BackendCall
{
    /// <summary>Keeps the visibility of a listed lease, so it must not follow a call that hides it.</summary>
    Track,
    TrackShort,
    TrackVisible,
    TrackInvisible,
    Update,
    Hide,
    Show,
    End,
    RemoveKey,
    RemoveKeyEverywhere,
    RemoveOwner,
    Kick,
}

/// <summary>Makes calls for one lease, and checks their outcome with <see cref="LeaseOrderRule"/>. Each call writes a new meta.</summary>
/// <param name="key">Also the name of the owner.</param>
internal sealed class RecordedLease(VirtualTime time, string topic, string key)
{
    public static readonly TimeSpan ShortDuration = TimeSpan.FromSeconds(2);

    private readonly Owner _owner = Owner.Lease(TimeSpan.FromHours(1), key);
    private readonly ConcurrentQueue<RecordedCall> _calls = new();
    private long _readings;

    /// <summary>Records the call as successful whatever its status, so that no timeout excuses a wrong outcome.</summary>
    public async Task CallAsync(Tracker node, BackendCall call)
    {
        var began = Now();
        var meta = Metas.From(new { call = began.Ticks });
        await SendAsync(node, call, meta);

        var write = new RecordedCall($"{call} through {node.Self.Address}", began, Now());
        var track = write with { IsListed = true, Meta = $"{meta}", IsInvisible = false };
        _calls.Enqueue(
            call switch
            {
                BackendCall.Track when _calls.Any(earlier => earlier.IsInvisible == true) => track with { IsInvisible = null },
                BackendCall.Track or BackendCall.TrackVisible => track,
                BackendCall.TrackShort => track with { IsListed = false },
                BackendCall.TrackInvisible => track with { IsInvisible = true },
                BackendCall.Update => write with { Meta = $"{meta}" },
                BackendCall.Hide or BackendCall.Show => write with { IsInvisible = call == BackendCall.Hide },
                _ => write with { IsListed = false, IsEnd = true },
            }
        );
    }

    /// <summary>Call it once the changes have replicated, and the <see cref="ShortDuration"/> has passed.</summary>
    public void AssertOrder(IEnumerable<Tracker> nodes)
    {
        foreach (var node in nodes)
        {
            var listed = node.GetByKey(key).Concat(node.GetInvisibleByKey(key));
            if (LeaseOrderRule.FindViolation([.. _calls], [.. listed.Select(Shown)]) is { } violation)
                Assert.Fail($"On {node.Self.Address}, {violation}");
        }

        static ShownLease Shown(Presence presence) => new($"{presence.Meta}", presence.IsInvisible);
    }

    private Task SendAsync(Tracker node, BackendCall call, Meta meta) =>
        call switch
        {
            BackendCall.Track => node.TrackOrUpdateAsync(topic, key, _owner, meta),
            BackendCall.TrackShort => node.TrackOrUpdateAsync(topic, key, Owner.Lease(ShortDuration, key), meta),
            BackendCall.TrackVisible => node.TrackOrUpdateManyAsync([new TrackRequest(topic, key, _owner, meta) { IsInvisible = false }]),
            BackendCall.TrackInvisible => node.TrackInvisibleAsync(topic, key, _owner, meta),
            BackendCall.Update => node.UpdateAsync(topic, key, _owner, meta),
            BackendCall.Hide or BackendCall.Show => node.SetInvisibleAsync(topic, key, _owner, call == BackendCall.Hide),
            BackendCall.End => node.UntrackAsync(topic, key, _owner),
            BackendCall.RemoveKey => node.UntrackKeyAsync(topic, key),
            BackendCall.RemoveKeyEverywhere => node.UntrackKeyEverywhereAsync(key),
            BackendCall.RemoveOwner => node.UntrackOwnerAsync(_owner.Id),
            _ => node.DisconnectAsync(key),
        };

    // Each reading is one tick later, so that consecutive calls are ordered even if no virtual time passes.
    private TimeSpan Now() => TimeSpan.FromTicks(time.GetTimestamp() + Interlocked.Increment(ref _readings));
}
