using System.Reflection;

namespace PresenceTracker.Tests.Protocol.Tables;

/// <summary>Bans and commands in a cluster that mixes current nodes with the real library of the previous release.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class TableUpgradeTests
{
    private const string Room = "room:1";
    private const string Quiet = "akka.loglevel = OFF";

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task Bans_replicate_between_releases_and_survive_an_upgrade_and_a_rollback()
    {
        using var folder = HostFolder.OfRelease(Releases.Previous);
        var release = new ReleaseContext(folder).LoadFromAssemblyName(new AssemblyName("PresenceTracker"));
        var old = await StartAsync(release, seed: null);
        await old.Tracker.BanAsync("ann", Hour, "before");
        await old.Tracker.BanAsync("dan", Hour, "pardoned");
        await old.Tracker.UnbanAsync("dan");

        var current = await StartAsync(typeof(Tracker).Assembly, (string)old.Tracker.Self.Address);
        Tracker tracker = current.Tracker;
        Assert.Null(tracker.FindBan(Room, "dan"));
        Assert.Equal("before", tracker.FindBan(Room, "ann")?.Reason);

        // Ban, change and unban run on either node, in all combinations. Ten rounds vary the order in which a request and the gossip
        // about it arrive.
        dynamic[] nodes = [old, current];
        for (var combination = 0; combination < 8 * 10; combination++)
        {
            await nodes[combination % 2].Tracker.BanAsync("bob", Hour, "spam", Room);
            await UntilAsync("spam", old, current);
            await nodes[combination / 2 % 2].Tracker.BanAsync("bob", Hour / 2, "shortened", Room);
            await UntilAsync("shortened", old, current);
            await nodes[combination / 4 % 2].Tracker.UnbanAsync("bob", Room);
            await UntilAsync(null, old, current);
        }

        await tracker.BanAsync("bob", Hour, "during", Room);
        await old.DisposeAsync();
        var rolledBack = await StartAsync(release, tracker.Self.Address);
        await Expect.UntilAsync(() => rolledBack.Tracker.FindBan(Room, "ann") != null, "the old release to get the first ban");
        await current.DisposeAsync();

        await Expect.UntilAsync(() => ((IEnumerable<object>)rolledBack.Tracker.Nodes).Count() == 1, "the current node to leave");
        await UntilAsync("during", rolledBack, rolledBack);
        await rolledBack.DisposeAsync();
    }

    [Fact]
    public async Task A_reauthorization_reaches_either_release_and_removes_nobody()
    {
        using var folder = HostFolder.OfRelease(Releases.Previous);
        var release = new ReleaseContext(folder).LoadFromAssemblyName(new AssemblyName("PresenceTracker"));
        await using IAsyncDisposable old = await StartAsync(release, seed: null);
        dynamic oldTracker = ((dynamic)old).Tracker;
        await using PresenceNode current = await StartAsync(typeof(Tracker).Assembly, (string)oldTracker.Self.Address);
        ConcurrentQueue<string> received = [];
        current.Tracker.ReauthorizationRequested += user => received.Enqueue($"current {user}");
        var onOld = ((object)oldTracker).GetType().GetEvent("ReauthorizationRequested", BindingFlags.Instance | BindingFlags.NonPublic)!;
        onOld.GetAddMethod(nonPublic: true)!.Invoke((object)oldTracker, [(Action<string>)(user => received.Enqueue($"old {user}"))]);
        dynamic owner = release.GetType(typeof(Owner).FullName!)!.GetMethod(nameof(Owner.Connection))!.Invoke(null, ["tab"])!;
        await oldTracker.TrackAsync(Room, "ann", owner);

        await current.Tracker.ReauthorizeAsync("ann");
        await oldTracker.ReauthorizeAsync("bob");

        await Expect.UntilAsync(() => received.Distinct().Count() == 4, "both nodes to receive both requests");
        Assert.True(oldTracker.IsOnline("ann"));
    }

    private static Task UntilAsync(string? reason, dynamic one, dynamic other)
    {
        return Expect.UntilAsync(
            () => Shows(one.Tracker) && Shows(other.Tracker),
            $"bob's ban to be {reason ?? "lifted"}",
            () => $"{Describe(one.Tracker)}\n{Describe(other.Tracker)}"
        );

        static string Describe(dynamic tracker) => $"{tracker.Self}: {tracker.FindBan(Room, "bob")}";

        bool Shows(dynamic tracker) => tracker.FindBan(Room, "bob")?.Reason == reason;
    }

    private static async Task<dynamic> StartAsync(Assembly release, string? seed)
    {
        dynamic options = Activator.CreateInstance(release.GetType(typeof(PresenceTrackerOptions).FullName!, throwOnError: true)!)!;
        options.NodePort = 0;
        options.Hocon = Quiet;
        if (seed is not null)
            ((ICollection<string>)options.Seeds).Add(seed);

        var start = release.GetType(typeof(PresenceNode).FullName!, throwOnError: true)!.GetMethod(nameof(PresenceNode.Start))!;
        dynamic node = start.Invoke(null, [(object)options])!;
        await ((Task)node.Tracker.Ready).InTime();
        return node;
    }
}
