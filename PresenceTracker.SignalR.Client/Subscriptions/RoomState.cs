using System.Collections.Immutable;
using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Who is in a topic, folded from states and diffs in the shapes of Phoenix: joins first, then leaves, each meta told by its
/// <c>phx_ref</c>. An update is a meta that joins and names by <c>phx_ref_prev</c> the one that leaves for it.
/// </summary>
internal sealed record RoomState(ImmutableSortedDictionary<string, ListedKey> Keys)
{
    public static RoomState Empty { get; } = new(ImmutableSortedDictionary.Create<string, ListedKey>(StringComparer.Ordinal));

    /// <summary>The number of keys or, for a count-only client, the count that the server reported.</summary>
    public int Count { get; init; } = Keys.Count;

    /// <summary>What has happened from one to the other, joins first. What came and went between is not told.</summary>
    public static ImmutableArray<RoomChange> Changes(RoomState from, RoomState to)
    {
        var changes = ImmutableArray.CreateBuilder<RoomChange>();
        foreach (var who in to.Keys.Values)
        {
            var before = from.Keys.GetValueOrDefault(who.Key);
            if (ReferenceEquals(before, who))
                continue;
            foreach (var meta in who.Metas)
            {
                var previous = SameIn(before, meta);
                if (previous is null)
                    changes.Add(new RoomChange(RoomChangeKind.Joined, who, meta, previous, before is null && meta == who.Metas[0]));
                else if (previous.Ref != meta.Ref && !(IsAlike(previous, meta) && IsAlike(before!, who)))
                {
                    changes.Add(new RoomChange(RoomChangeKind.Updated, who, meta, previous, IsOfKey: false));
                }
            }
        }

        foreach (var who in from.Keys.Values)
        {
            var after = to.Keys.GetValueOrDefault(who.Key);
            if (ReferenceEquals(after, who))
                continue;
            foreach (var meta in who.Metas.Where(meta => SameIn(after, meta) is null))
            {
                changes.Add(
                    new RoomChange(
                        RoomChangeKind.Left,
                        after ?? who with { Metas = [] },
                        meta,
                        Previous: null,
                        after is null && meta == who.Metas[^1]
                    )
                );
            }
        }

        return changes.DrainToImmutable();
    }

    /// <summary>
    /// Takes a whole state in the place of this one, of which nothing is kept: a meta that stayed would hold the whole message that it came
    /// with.
    /// </summary>
    public RoomState Replace(JsonElement state, JsonSerializerOptions options) =>
        new(
            Read(state, options)
                .ToImmutableSortedDictionary(
                    who => who.Key,
                    who => who with { Metas = Continued(Keys.GetValueOrDefault(who.Key)?.Metas ?? [], who.Metas) },
                    StringComparer.Ordinal
                )
        );

    public RoomState Apply(JsonElement diff, JsonSerializerOptions options)
    {
        var keys = Keys.ToBuilder();
        foreach (var who in Read(diff.GetProperty("joins"), options))
        {
            var metas = keys.GetValueOrDefault(who.Key)?.Metas ?? [];
            foreach (var meta in who.Metas.Where(meta => !metas.Any(known => known.Ref == meta.Ref)))
            {
                var previous = meta.Json.TryGetProperty("phx_ref_prev", out var named)
                    ? metas.FirstOrDefault(known => known.Ref == named.GetString())
                    : null;
                metas = previous is null ? metas.Add(meta) : metas.Replace(previous, meta with { FirstRef = previous.FirstRef });
            }

            keys[who.Key] = who with { Metas = Sorted(metas) };
        }

        foreach (var who in Read(diff.GetProperty("leaves"), options))
        {
            // What an update has replaced is gone already.
            if (!keys.TryGetValue(who.Key, out var known))
                continue;
            var metas = known.Metas.RemoveAll(meta => who.Metas.Any(left => left.Ref == meta.Ref));
            if (metas.IsEmpty)
                keys.Remove(who.Key);
            else if (metas.Length < known.Metas.Length)
                keys[who.Key] = known with { Metas = metas };
        }

        return new RoomState(keys.ToImmutable());
    }

    /// <summary>
    /// Matches a key's connections after a reconnect to those before it. Refs may have changed unnoticed, through an update or a new
    /// connection of the same client. Each connection is therefore matched by ref, then by content, then to any remaining one, so that a
    /// user who is still present is not reported as having left.
    /// </summary>
    private static ImmutableArray<ListedMeta> Continued(ImmutableArray<ListedMeta> before, ImmutableArray<ListedMeta> now)
    {
        var metas = now.ToArray();
        var isKnown = new bool[metas.Length];
        foreach (var mark in new Func<ListedMeta, string>[] { meta => meta.Ref, ContentOf, _ => "" })
        {
            if (before.IsEmpty)
                break;
            var known = before.GroupBy(mark).ToDictionary(same => same.Key, same => new Queue<ListedMeta>(same));
            for (var index = 0; index < metas.Length; index++)
            {
                if (isKnown[index] || !known.TryGetValue(mark(metas[index]), out var same) || !same.TryDequeue(out var previous))
                    continue;
                metas[index] = metas[index] with { FirstRef = previous.FirstRef };
                isKnown[index] = true;
            }

            before = [.. known.Values.SelectMany(left => left)];
        }

        return Sorted([.. metas]);
    }

    // The order of arrival differs between viewers, but the order of refs does not.
    private static ImmutableArray<ListedMeta> Sorted(ImmutableArray<ListedMeta> metas) =>
        metas.Sort((one, other) => string.CompareOrdinal(one.Ref, other.Ref));

    private static bool IsAlike(ListedMeta one, ListedMeta other) => ContentOf(one) == ContentOf(other);

    /// <summary>Whether an enricher has put the same beside the metas.</summary>
    private static bool IsAlike(ListedKey one, ListedKey other) =>
        TextOf(one.Json, name => name != "metas") == TextOf(other.Json, name => name != "metas");

    private static string ContentOf(ListedMeta meta) => TextOf(meta.Json, name => !name.StartsWith("phx_", StringComparison.Ordinal));

    private static string TextOf(JsonElement json, Func<string, bool> isCounted) =>
        string.Join(',', json.EnumerateObject().Where(member => isCounted(member.Name)));

    private static IEnumerable<ListedKey> Read(JsonElement keys, JsonSerializerOptions options) =>
        keys.EnumerateObject()
            .Select(who => new ListedKey(
                who.Name,
                [
                    .. who
                        .Value.GetProperty("metas")
                        .EnumerateArray()
                        .Select(meta => new ListedMeta(meta.GetProperty("phx_ref").GetString()!, meta) { Options = options }),
                ],
                who.Value
            ));

    private static ListedMeta? SameIn(ListedKey? who, ListedMeta meta) =>
        who?.Metas.FirstOrDefault(other => other.FirstRef == meta.FirstRef);
}
