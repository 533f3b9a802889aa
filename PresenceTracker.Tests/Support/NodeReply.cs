namespace PresenceTracker.Tests.Support;

/// <summary>The replies of a node process. Times are Stopwatch timestamps, which are comparable between processes on one machine.</summary>
internal static class NodeReply
{
    /// <param name="At">When the call was made.</param>
    public sealed record Written(string Status, string? Ref, long At);

    public sealed record Churned(int Changes, TimeSpan Took);

    /// <param name="At">When the subscriber received the event.</param>
    public sealed record SeenEvent(string Topic, string Kind, string Key, string Ref, string Reason, long At);

    public sealed record ReadyWith(ListDigest Digest, long At);

    public sealed record Listed(string Key, string Owner, string Ref, string Meta, string Node);

    /// <summary>A node as the replying node sees it. <c>Contexts</c> counts its applied operations, for each shard.</summary>
    public sealed record SeenNode(string Address, string Incarnation, string State, ulong[] Contexts)
    {
        public override string ToString() => $"{Address}#{Incarnation} {State} [{string.Join(' ', Contexts)}]";
    }

    public sealed record ReadTimes(int Count, TimeSpan Median, TimeSpan Percentile99, TimeSpan Worst);
}

/// <summary>A count and a hash of presences, for comparing lists between processes.</summary>
internal sealed record ListDigest(int Presences, ulong Hash)
{
    public static ListDigest Of(Tracker tracker, IEnumerable<string> topics) => Of(topics.SelectMany(topic => tracker.List(topic)));

    public static ListDigest Of(IEnumerable<Presence> presences)
    {
        var count = 0;
        var hash = 0UL;
        foreach (var presence in presences)
        {
            count++;
            hash += StableHash.Of($"{presence.Topic}\n{presence.Key}\n{presence.Owner}\n{presence.Ref}\n{presence.Meta}");
        }

        return new ListDigest(count, hash);
    }

    public override string ToString() => $"{Presences} presences ({Hash:x16})";
}
