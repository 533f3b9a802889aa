namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>Compares the lists of Hosts and clients. Every meta must have a <c>status</c> field.</summary>
internal static class TopicLists
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Waits until every Host and client lists the expected presences, with identical refs.</summary>
    /// <param name="expected">One "key status" string per meta, sorted.</param>
    public static Task EqualAsync(
        HostCluster cluster,
        string topic,
        string[] expected,
        params IEnumerable<(string Name, Func<Task<JsonObject>> StateAsync)> clients
    ) => Eventually.HoldsAsync(string.Join(", ", expected), WaitTimeout, async () =>
        {
            var lists = new List<(string Name, JsonObject State)>();
            foreach (var host in cluster.Hosts)
            {
                lists.Add((host.Name, await host.StateAsync(topic)));
            }

            foreach (var (name, stateAsync) in clients)
            {
                lists.Add((name, await stateAsync()));
            }

            return
                lists.All(list => Listed(list.State, "status").SequenceEqual(expected))
                && lists.Select(list => string.Join(", ", Listed(list.State, "phx_ref"))).Distinct().Count() == 1
                ? null
                : string.Join("\n", lists.Select(list => $"{list.Name}: {list.State.ToJsonString()}"));
        });

    /// <summary>One string per meta, with its key and the value of the field.</summary>
    private static IEnumerable<string> Listed(JsonObject state, string field) =>
        state
            .SelectMany(entry => entry.Value!["metas"]!.AsArray().Select(meta => $"{entry.Key} {meta![field]}"))
            .Order(StringComparer.Ordinal);
}
