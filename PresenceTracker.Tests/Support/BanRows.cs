using PresenceTracker.Protocol.Bans;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Support;

internal static class BanRows
{
    /// <summary>Gives a node a ban as its store would: without validation, and without the removal that <c>BanAsync</c> sends.</summary>
    public static void LoadBan(this ActorSystem node, string key, string reason)
    {
        var now = DateTimeOffset.UtcNow;
        var until = now.AddMinutes(5).UtcTicks;
        var row = KeyValuePair.Create(new BanKey(key, Topic: null), new BanValue(now.UtcTicks, until, reason, until, UnstampedUntil: 0));
        node.ActorSelection($"{ActorPaths.Root}/bans").Tell(new BanStoreInput.Read([row]));
    }
}
