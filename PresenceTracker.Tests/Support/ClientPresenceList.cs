using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// Builds a presence list from <c>presence_state</c> and each later <c>presence_diff</c>, as phoenix.js does. Not thread-safe.
/// </summary>
internal sealed class ClientPresenceList
{
    private readonly PresenceFold<string> _keysByRef = new();
    private bool _hasState;

    public int Diffs { get; private set; }

    /// <summary>The refs that are present, by key.</summary>
    public SortedDictionary<string, string[]> Refs =>
        new(
            _keysByRef.Present.GroupBy(entry => entry.Value, entry => entry.Key).ToDictionary(refs => refs.Key, refs => refs.ToArray()),
            StringComparer.Ordinal
        );

    public static ClientPresenceList Of(JsonObject state)
    {
        var clientList = new ClientPresenceList();
        clientList.Replace(state);
        return clientList;
    }

    public static SortedDictionary<string, string[]> RefsOf(JsonObject state) => Of(state).Refs;

    public static string RefOf(JsonNode meta) => meta["phx_ref"]!.GetValue<string>();

    /// <summary>Applies a hub event. The first must be a state, and all later ones diffs.</summary>
    /// <exception cref="CheckFailedException">The diff adds a ref that is present, or removes one that is not.</exception>
    public void Apply(HubEvent message)
    {
        Assert.Equal(_hasState ? HubEvent.Diff : HubEvent.State, message.Name);
        if (_hasState)
        {
            Diffs++;
            Join(message.JoinedRefs);
            Leave(message.LeftRefs);
        }
        else
        {
            _hasState = true;
            Join(HubEvent.Refs(message.Data));
        }
    }

    public bool Lists(string key) => _keysByRef.Present.Any(entry => entry.Value == key);

    public void AssertEqualTo(TopicView view) =>
        Assert.Equal(
            view.Select(presence => KeyValuePair.Create(presence.Ref, presence.Key)).OrderBy(entry => entry.Key, StringComparer.Ordinal),
            _keysByRef.Present
        );

    public void Replace(JsonObject state)
    {
        _keysByRef.Clear();
        Join(RefsIn(state));
    }

    /// <exception cref="CheckFailedException">The diff adds a ref that is present, or removes one that is not.</exception>
    public void Apply(JsonObject diff)
    {
        Diffs++;
        Join(RefsIn(diff["joins"]!.AsObject()));
        Leave(RefsIn(diff["leaves"]!.AsObject()));
    }

    private void Leave(IEnumerable<(string Key, string Ref)> presences)
    {
        foreach (var (key, left) in presences)
        {
            var present = _keysByRef.Leave(left);
            if (present != key)
                throw new CheckFailedException(
                    nameof(ClientPresenceList),
                    "a leave matches an earlier join",
                    $"{left} joined as {present}, but left as {key}"
                );
        }
    }

    private void Join(IEnumerable<(string Key, string Ref)> presences)
    {
        foreach (var (key, joined) in presences)
        {
            _keysByRef.Join(joined, key);
        }
    }

    private static IEnumerable<(string Key, string Ref)> RefsIn(JsonObject presences) =>
        presences.SelectMany(presence => presence.Value!["metas"]!.AsArray(), (presence, meta) => (presence.Key, RefOf(meta!)));
}
