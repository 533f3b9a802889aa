namespace PresenceTracker.Tests.Library.Api;

public sealed class RandomCallOrderTests
{
    private const int CallCount = 600;

    public static TheoryData<int> Seeds => [.. ReplaySeed.Or(Enumerable.Range(1, Variable("CALL_ORDER_RUNS") ?? 6))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Unawaited_calls_from_the_start_give_the_same_results_and_list_as_awaited_calls(int seed)
    {
        await using var reference = PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = "akka.loglevel = OFF" });
        var awaited = new Game(reference.Tracker, seed);
        for (var call = 0; call < CallCount; call++)
            await awaited.CallAsync().InTime();

        // The first calls wait for the start, the next ones race with those, and the last ones find a running node.
        await using var node = new StartingNode();
        var unawaited = new Game(node.Tracker, seed);
        var first = node.Tracker.UntrackAsync("other", "other", Owner.Connection("other"));
        for (var call = 0; call < CallCount; call++)
        {
            var last = unawaited.CallAsync();
            if (call == CallCount / 3)
                await node.RunAsync(first);
            else if (call > CallCount / 2 && call % 50 == 0)
                await last.InTime();
        }

        var (expected, actual) = (await awaited.OutcomeAsync().InTime(), await unawaited.OutcomeAsync().InTime());
        Assert.True(
            expected.SequenceEqual(actual),
            $"Expected and actual: {expected.Zip(actual).FirstOrDefault(pair => pair.First != pair.Second)}\n"
                + ReplaySeed.Command(seed, nameof(RandomCallOrderTests))
        );
    }

    private static int? Variable(string name) => int.TryParse(Environment.GetEnvironmentVariable(name), out var value) ? value : null;

    private sealed record Score(int Points);

    /// <summary>Makes the calls of a seed. Of every three players, one has tokens, one a reused ID, and one a lease.</summary>
    private sealed class Game(Tracker tracker, int seed)
    {
        private static readonly string[] Topics = ["lobby", "match:1", "match:2"];
        private static readonly TimeSpan Forever = TimeSpan.FromHours(24);

        private readonly Random _random = new(seed);
        private readonly Dictionary<int, (Owner Owner, CancellationTokenSource Connection)> _sessions = [];
        private readonly List<Task<string>> _results = [];

        public Task<string> CallAsync()
        {
            _results.Add(NextAsync());
            return _results[^1];
        }

        public async Task<List<string>> OutcomeAsync()
        {
            await tracker.WaitForIdleAsync();
            var listed = Topics
                .SelectMany(topic => tracker.List(topic).Concat(tracker.ListInvisible(topic)))
                .Select(presence => $"{presence.Topic} {presence.Key} {presence.Meta} {presence.IsInvisible}")
                .Order()
                .ToList();
            return [.. (await Task.WhenAll(_results)).Select((result, index) => $"call {index}: {result}"), .. listed];
        }

        private async Task<string> NextAsync()
        {
            var player = _random.Next(9);
            var (topic, key, owner) = (Topics[_random.Next(Topics.Length)], $"{player}:{_random.Next(2)}", OwnerOf(player));
            var (points, grace) = (_random.Next(1_000), _random.Next(2) == 0 ? TimeSpan.Zero : Forever);
            var meta = Metas.From(new Score(points));
            var kind = _random.Next(14);
            object result = kind switch
            {
                0 or 1 or 2 => (await tracker.TrackAsync(topic, key, owner, meta, grace)).Status,
                3 => (await tracker.TrackOrUpdateAsync(topic, key, owner, meta, grace)).Status,
                4 => (await tracker.TrackManyAsync([.. Topics.Select(each => new TrackRequest(each, key, owner, meta, grace))]))[1].Status,
                5 => (await tracker.UpdateAsync(topic, key, owner, meta)).Status,
                6 or 7 => (await tracker.UpdateAsync(topic, key, owner, Mix)).Status,
                8 => (await tracker.SetInvisibleAsync(topic, key, owner, isInvisible: points % 2 == 0)).Status,
                9 => (await tracker.UntrackAsync(topic, key, owner)).Status,
                10 => (await tracker.UntrackManyAsync([(topic, key, owner), (Topics[0], key, owner)]))[1].Status,
                11 => await tracker.UntrackAsync(owner),
                _ => await DisconnectAsync(player),
            };
            return $"kind {kind} for {key} in {topic}: {result}";

            Meta Mix(Meta current) => Metas.From(new Score(((current.As<Score>()!.Points * 31) + points) % 100_003));
        }

        private Owner OwnerOf(int player)
        {
            if (player % 3 > 0)
                return player % 3 == 1 ? Owner.Connection($"{player}") : Owner.Lease(Forever, $"{player}");

            // Some calls still use the owner that has ended.
            if (!_sessions.TryGetValue(player, out var session) || (session.Connection.IsCancellationRequested && _random.Next(2) == 0))
            {
                var connection = new CancellationTokenSource();
                _sessions[player] = session = (Owner.UntilDisposed(connection.Token).ToOwner(), connection);
            }

            return session.Owner;
        }

        private async Task<string> DisconnectAsync(int player)
        {
            if (_sessions.TryGetValue(player, out var session))
                session.Connection.Cancel();
            else
                tracker.ConnectionLost($"{player}");
            await tracker.WaitForIdleAsync();
            return "lost";
        }
    }
}
