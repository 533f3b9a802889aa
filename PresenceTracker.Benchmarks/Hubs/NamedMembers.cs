using PresenceTracker.Owners;
using PresenceTracker.Protocol.Presences;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Members whose names are unrelated to the order of their keys: one of 400 first names, and a random last name.</summary>
internal static class NamedMembers
{
    private static readonly string[] Syllables = "an be ca dé el fi go ha is jo ka lu mi no ol pa ri sö tu vi".Split(' ');

    public static string FirstName(Random random) => string.Concat(random.GetItems(Syllables, 2));

    public static async Task TrackAsync(Tracker tracker, string topic, int count)
    {
        var (random, owner) = (new Random(1), Owner.Connection(topic));
        foreach (var keys in Enumerable.Range(0, count).Select(ClientPlans.MemberKey).Chunk(1_000))
            await tracker.TrackManyAsync([.. keys.Select(key => new TrackRequest(topic, key, owner, MetaOf(FirstName(random), random)))]);
    }

    /// <summary>Makes visitors join and leave random topics, which are named by their number.</summary>
    /// <param name="firstName">Null for random ones.</param>
    public static async Task ChurnAsync(Tracker tracker, int topics, int perSecond, int seconds, string? firstName)
    {
        var (random, owner, since) = (new Random(2), Owner.Connection("visitors"), Stopwatch.StartNew());
        for (var change = 0; change < perSecond * seconds; change++)
        {
            while (since.Elapsed.TotalSeconds * perSecond < change)
                await Task.Delay(5);

            var (topic, key) = ($"{random.Next(topics)}", $"visitor{random.Next(4)}");
            if (tracker.List(topic).Contains(key))
                await tracker.UntrackAsync(topic, key, owner);
            else
                await tracker.TrackAsync(topic, key, owner, MetaOf(firstName ?? FirstName(random), random));
        }
    }

    private static Meta MetaOf(string firstName, Random random) =>
        Meta.TryParse($$"""{"name":"{{firstName}} {{string.Concat(random.GetItems(Syllables, 4))}}","status":"online"}""", out _)!;
}
