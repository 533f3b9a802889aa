using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Actors;

/// <summary>Replicates the ban table, and publishes it for readers. The decisions are in <see cref="BansPart"/>.</summary>
internal sealed class BansActor(NodeRuntime runtime) : TableActor(runtime, Part.Bans)
{
    private readonly BansPart _part = new(
        new BanOptions { BytesMax = runtime.Settings.BansBytesMax, HasStore = runtime.Store is not null },
        runtime.StartedAs,
        () => runtime.Clock.GetUtcNow().UtcTicks
    );

    private bool _isReadingStore;

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case BanPublished(var key, var value):
                Runtime.Bans.Publish(key, value);
                Runtime.Store?.Bans.OnPublished(key, value, _isReadingStore);
                break;
            case BansLoaded:
                Runtime.Bans.Loaded.TrySetResult();
                break;
            case BanRejected:
                Runtime.Metrics.BanRejected();
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Handle(object message)
    {
        // A ban that came from the store must not be written back to it.
        _isReadingStore = message is BanStoreInput;
        _part.Receive(message, this);
        Runtime.Bans.Bytes = _part.Bytes;
    }
}
