namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>Applies diffs, and records when a key gets its first meta or loses its last. Not thread-safe.</summary>
/// <param name="before">The refs of each key before the first diff.</param>
internal sealed class KeyEventRecorder(IReadOnlyDictionary<string, string[]> before)
{
    private readonly Dictionary<string, HashSet<string>> _refs = before.ToDictionary(entry => entry.Key, entry => entry.Value.ToHashSet());

    public KeyEvents Seen { get; } = new([], []);

    /// <summary>Applies a diff atomically, so a key whose only meta is replaced does not leave.</summary>
    /// <exception cref="InvalidOperationException">The diff adds a ref that is present, or removes one that is not.</exception>
    public void Apply(JsonObject diff)
    {
        var (joins, leaves) = (ClientPresenceList.RefsOf(diff["joins"]!.AsObject()), ClientPresenceList.RefsOf(diff["leaves"]!.AsObject()));
        foreach (var key in joins.Keys.Union(leaves.Keys))
        {
            var refs = _refs.GetValueOrDefault(key) ?? [];
            var wasPresent = refs.Count > 0;
            if (
                joins.GetValueOrDefault(key, []).Any(joined => !refs.Add(joined))
                || leaves.GetValueOrDefault(key, []).Any(left => !refs.Remove(left))
            )
            {
                throw new InvalidOperationException($"Duplicate join or leave of {key}: {diff}");
            }

            _refs[key] = refs;
            if (wasPresent != refs.Count > 0)
            {
                (wasPresent ? Seen.Left : Seen.Joined).Add(key);
            }
        }
    }
}

/// <summary>The keys that joined and left, with one entry for each occurrence.</summary>
internal sealed record KeyEvents(List<string> Joined, List<string> Left)
{
    public override string ToString() => $"{Joined.Count} joined ({Abbreviate(Joined)}), {Left.Count} left ({Abbreviate(Left)})";

    private static string Abbreviate(List<string> keys) => string.Join(", ", keys.Take(10)) + (keys.Count > 10 ? ", ..." : "");
}
