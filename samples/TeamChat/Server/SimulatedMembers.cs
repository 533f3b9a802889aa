using PresenceTracker;
using PresenceTracker.Owners;

namespace TeamChat;

/// <summary>
/// Fills the community channel with 100,000 members. Every node tracks the same keys, as if each member had a device on each node, so they
/// stay listed when a node fails.
/// </summary>
internal sealed class SimulatedMembers(Tracker tracker) : IHostedService
{
    // 40 x 50 x 50 names.
    private const string Adjectives = """
        Agile Bold Brave Bright Calm Clever Daring Eager Early Fair Fancy Gentle Glad Happy Honest Icy Jolly Keen Kind Lively
        Lucky Merry Mighty Neat Noble Odd Polite Proud Quick Quiet Rapid Shy Swift Tidy Upbeat Vivid Warm Wise Young Zesty
        """;

    private const string Colors = """
        Amber Aqua Ash Azure Beige Blue Brass Bronze Cherry Cobalt Copper Coral Cream Cyan Denim Fern Flame Gold Gray Green Hazel Honey
        Indigo Ivory Jade Khaki Lemon Lilac Lime Mauve Mint Moss Navy Ochre Olive Onyx Peach Pearl Pink Plum Red Rose Ruby Rust Sage Sand
        Silver Slate Teal Violet
        """;

    private const string Animals = """
        Alpaca Badger Bison Camel Crane Deer Dingo Eagle Elk Falcon Fox Gecko Goose Hare Heron Ibis Impala Jaguar Jay Kiwi Koala Lemur Lynx
        Marten Moose Newt Orca Otter Owl Panda Puffin Quail Raven Robin Seal Sloth Stork Swan Tapir Tiger Toucan Turtle Viper Vole Walrus
        Whale Wolf Wren Yak Zebra
        """;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var owner = Owner.Connection("simulated");
        var names =
            from adjective in Words(Adjectives)
            from color in Words(Colors)
            from animal in Words(Animals)
            select $"{adjective} {color} {animal}";
        var requests = names.Select(
            (name, index) =>
            {
                var meta = new MemberMeta(name, Idle: index % 5 == 2, DoNotDisturb: index % 11 == 4, Simulated: true);
                return new TrackRequest(Channel.Community.Topic, $"simulated:{index}", owner, tracker.CreateMeta(meta));
            }
        );
        await tracker.TrackManyAsync([.. requests], cancellationToken);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static string[] Words(string text) => text.ReplaceLineEndings(" ").Split(' ');
}
