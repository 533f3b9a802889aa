using System.Collections.Immutable;
using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// The members of a topic, built from states and diffs in Phoenix's format. A key (user) has one meta per connection, identified by its
/// <c>phx_ref</c>. An update is a join whose <c>phx_ref_prev</c> names the meta that it replaces, followed by the leave of that meta. The
/// new meta inherits <c>FirstRef</c>, which therefore identifies the connection across updates.
/// </summary>
internal sealed record RoomState(ImmutableSortedDictionary<string, ListedKey> Keys)
{
    public static RoomState Empty { get; } = new(ImmutableSortedDictionary.Create<string, ListedKey>(StringComparer.Ordinal));

    /// <summary>Lists joins and updates, then leaves. <c>IsOfKey</c> marks a key's first join or last leave.</summary>
    public static ImmutableArray<RoomChange> Changes(RoomState from, RoomState to)
    {
        var changes = ImmutableArray.CreateBuilder<RoomChange>();
        foreach (var user in to.Keys.Values)
        {
            var before = from.Keys.GetValueOrDefault(user.Key);
            if (ReferenceEquals(before, user))
                continue;
            foreach (var meta in user.Metas)
            {
                var previous = FindConnection(before, meta);
                if (previous is null)
                    changes.Add(new RoomChange(RoomChangeKind.Joined, user, meta, previous, before is null && meta == user.Metas[0]));
                else if (previous.Ref != meta.Ref && !(HasSameContent(previous, meta) && HasSameContent(before!, user)))
                {
                    changes.Add(new RoomChange(RoomChangeKind.Updated, user, meta, previous, IsOfKey: false));
                }
            }
        }

        foreach (var user in from.Keys.Values)
        {
            var after = to.Keys.GetValueOrDefault(user.Key);
            if (ReferenceEquals(after, user))
                continue;
            foreach (var meta in user.Metas.Where(meta => FindConnection(after, meta) is null))
            {
                var isLast = after is null && meta == user.Metas[^1];
                changes.Add(new RoomChange(RoomChangeKind.Left, after ?? user with { Metas = [] }, meta, Previous: null, isLast));
            }
        }

        return changes.DrainToImmutable();
    }

    /// <summary>Reads a key's entry, <c>{"metas": [...]}</c>, and keeps the order of its metas.</summary>
    public static ListedKey Read(string key, JsonElement entry, JsonSerializerOptions options)
    {
        return new ListedKey(key, [.. entry.GetProperty("metas").EnumerateArray().Select(ReadMeta)], entry);

        ListedMeta ReadMeta(JsonElement meta) => new(meta.GetProperty("phx_ref").GetString()!, meta) { Options = options };
    }

    public static ListedKey ReadSorted(JsonProperty entry, JsonSerializerOptions options)
    {
        var user = Read(entry.Name, entry.Value, options);
        return user with { Metas = Sorted(user.Metas) };
    }

    /// <summary>Replaces all members. It reuses no meta, because each would keep the message that it came from in memory.</summary>
    public RoomState Replace(JsonElement state, JsonSerializerOptions options) =>
        new(Read(state, options).ToImmutableSortedDictionary(user => user.Key, MatchConnections, StringComparer.Ordinal));

    public RoomState Apply(JsonElement diff, JsonSerializerOptions options)
    {
        var keys = Keys.ToBuilder();
        foreach (var user in Read(diff.GetProperty("joins"), options))
        {
            var metas = keys.GetValueOrDefault(user.Key)?.Metas ?? [];
            foreach (var meta in user.Metas.Where(meta => !metas.Any(known => known.Ref == meta.Ref)))
            {
                var previous = meta.Json.TryGetProperty("phx_ref_prev", out var previousRef)
                    ? metas.FirstOrDefault(known => known.Ref == previousRef.GetString())
                    : null;
                metas = previous is null ? metas.Add(meta) : metas.Replace(previous, meta with { FirstRef = previous.FirstRef });
            }

            keys[user.Key] = user with { Metas = Sorted(metas) };
        }

        foreach (var user in Read(diff.GetProperty("leaves"), options))
        {
            // A meta that an update replaced has already been removed.
            if (!keys.TryGetValue(user.Key, out var known))
                continue;
            var metas = known.Metas.RemoveAll(meta => user.Metas.Any(left => left.Ref == meta.Ref));
            if (metas.IsEmpty)
                keys.Remove(user.Key);
            else if (metas.Length < known.Metas.Length)
                keys[user.Key] = known with { Metas = metas };
        }

        return new RoomState(keys.ToImmutable());
    }

    /// <summary>
    /// Matches a key's connections after a reconnect to those before it. Refs may have changed unnoticed, through an update or a new
    /// connection of the same client. Each connection is therefore matched by ref, then by content, then to any remaining one, so that a
    /// user who is still present is not reported as having left.
    /// </summary>
    private ListedKey MatchConnections(ListedKey user)
    {
        var before = Keys.GetValueOrDefault(user.Key)?.Metas ?? [];
        var metas = user.Metas.ToArray();
        var isMatched = new bool[metas.Length];
        foreach (var identify in new Func<ListedMeta, string>[] { meta => meta.Ref, ContentOf, _ => "" })
        {
            if (before.IsEmpty)
                break;
            var known = before.GroupBy(identify).ToDictionary(same => same.Key, same => new Queue<ListedMeta>(same));
            for (var index = 0; index < metas.Length; index++)
            {
                if (isMatched[index] || !known.TryGetValue(identify(metas[index]), out var same) || !same.TryDequeue(out var previous))
                    continue;
                metas[index] = metas[index] with { FirstRef = previous.FirstRef };
                isMatched[index] = true;
            }

            before = [.. known.Values.SelectMany(left => left)];
        }

        var sorted = Sorted([.. metas]);
        return user with { Metas = sorted };
    }

    // The order of arrival differs between viewers, but the order of refs does not.
    private static ImmutableArray<ListedMeta> Sorted(ImmutableArray<ListedMeta> metas) =>
        metas.Sort((one, other) => string.CompareOrdinal(one.Ref, other.Ref));

    private static bool HasSameContent(ListedMeta one, ListedMeta other) => ContentOf(one) == ContentOf(other);

    /// <summary>Whether the fields that the server's <c>IPresenceEnricher</c> added to the two entries are equal.</summary>
    private static bool HasSameContent(ListedKey one, ListedKey other) =>
        TextOf(one.Json, name => name != "metas") == TextOf(other.Json, name => name != "metas");

    private static string ContentOf(ListedMeta meta) => TextOf(meta.Json, name => !name.StartsWith("phx_", StringComparison.Ordinal));

    private static string TextOf(JsonElement json, Func<string, bool> includesMember) =>
        string.Join(',', json.EnumerateObject().Where(member => includesMember(member.Name)));

    private static IEnumerable<ListedKey> Read(JsonElement keys, JsonSerializerOptions options) =>
        keys.EnumerateObject().Select(entry => Read(entry.Name, entry.Value, options));

    private static ListedMeta? FindConnection(ListedKey? user, ListedMeta meta) =>
        user?.Metas.FirstOrDefault(other => other.FirstRef == meta.FirstRef);
}
