using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Supplies the views that show when users (keys) were last seen. It adds their keys to the friends list (<c>Keys</c>), the subscription
/// that reports who is online, so the client must not use that list for anything else. For each offline key, it asks the server for the
/// time. The reconciler calls <c>Plan</c> to get the next hub call, and <c>Publish</c> to update the views.
/// </summary>
internal sealed class LastSeenTimes(Reconciler reconciler) : Subscription
{
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly Retry _retry = new(reconciler);

    public override string Subject => "the last-seen times";

    private KeysSubscription Keys => reconciler.Keys;

    public SeenState StateOf(string key) => _entries[key].State;

    public void Change(HubView view, IEnumerable<string> added, IEnumerable<string> removed)
    {
        foreach (var key in added)
        {
            if (!_entries.TryGetValue(key, out var entry))
                _entries[key] = entry = new Entry(key) { State = new(Status: null, IsActive: false, _retry) };
            entry.Views.Add(view);
        }

        foreach (var entry in removed.Select(key => _entries[key]))
        {
            entry.Views.Remove(view);
            if (entry.Views.Count == 0)
                _entries.Remove(entry.Key);
        }

        Keys.Change(current => current.Union(added).Except(removed.Where(key => !_entries.ContainsKey(key))));
    }

    public override Step? Plan()
    {
        if (_retry.IsBlocked || !_entries.Values.Any(NeedsLookup))
            return null;

        var keys = WireValues.KeyBatch([.. _entries.Values.Where(NeedsLookup).Select(entry => entry.Key)], offset: 0);
        var lookups = keys.Select(key => _entries[key]).ToDictionary(entry => entry, VersionOf);
        return new Step(StepKind.Update, "SecondsSinceSeen", [keys], _retry.Clear, error => _retry.Fail(error)) { Replied = OnReplied };

        void OnReplied(JsonElement reply)
        {
            var now = reconciler.Loop.Time.GetLocalNow();
            foreach (var (entry, version) in lookups)
            {
                var isKnown = reply.TryGetProperty(entry.Key, out var seconds) && seconds.ValueKind == JsonValueKind.Number;
                entry.Lookup = (version, isKnown ? now.AddSeconds(-seconds.GetInt64()) : null);
            }
        }
    }

    public override void Publish(Step? next)
    {
        if (_entries.Count == 0)
        {
            _retry.Clear();
            return;
        }

        foreach (var view in _entries.Values.Where(Update).SelectMany(entry => entry.Views).ToHashSet())
            view.Refresh();

        // The friends list may have forgotten rejections since Plan ran, which allows a lookup. An empty change makes Plan run again.
        if (next is null && reconciler.Connector.Session is not null && Plan() is not null)
            reconciler.Loop.Post(static () => { });
    }

    public override void RetryNow() => _retry.Restart();

    // A lookup is valid until the key comes online, or the server resends the full online list (StateCount), which it does after a
    // reconnect and when it hides or reveals a key. Both numbers only grow, so either event changes the sum.
    private long VersionOf(Entry entry) => entry.TimesOnline + Keys.StateCount;

    // Only keys that the server's last online list covered (Reported) and did not reject: one forbidden key would fail the whole lookup.
    private bool NeedsLookup(Entry entry) =>
        entry.Lookup?.Version != VersionOf(entry)
        && Keys.Reported.Contains(entry.Key)
        && !Keys.Rejected.Contains(entry.Key)
        && !Keys.Friends.Online.Contains(entry.Key);

    /// <returns>Whether the entry has changed.</returns>
    private bool Update(Entry entry)
    {
        var before = entry.State;
        entry.State = NextStateOf(entry);
        return entry.State != before;
    }

    private SeenState NextStateOf(Entry entry)
    {
        if (Keys.Rejected.Contains(entry.Key))
            return new(Status: null, IsActive: true, _retry);

        if (!Keys.Reported.Contains(entry.Key))
        {
            var retry = Keys.ListFailure ?? _retry;
            return new(retry.ReportedError is null ? entry.State.Status : null, IsActive: false, retry);
        }

        if (Keys.Friends.Online.Contains(entry.Key))
        {
            entry.TimesOnline++;
            return new(new SeenStatus(IsOnline: true, Time: null), IsActive: true, _retry);
        }

        if (entry.Lookup is { } lookup && lookup.Version == VersionOf(entry))
            return new(new SeenStatus(IsOnline: false, lookup.Time), IsActive: true, _retry);

        // The previous status stays during the lookup, so that a user who leaves is not shown as never seen in between.
        return new(_retry.Error is null ? entry.State.Status : new SeenStatus(IsOnline: false, Time: null), IsActive: false, _retry);
    }

    private sealed class Entry(string key)
    {
        public string Key => key;

        public HashSet<HubView> Views { get; } = [];

        /// <summary>Increases while the key is online, so that the reply to an earlier lookup does not count.</summary>
        public long TimesOnline { get; set; }

        public (long Version, DateTimeOffset? Time)? Lookup { get; set; }

        public SeenState State { get; set; }
    }
}

/// <param name="Status">Null until it has arrived, and while the user may not watch the key.</param>
/// <param name="IsActive">Whether the status is up to date.</param>
internal readonly record struct SeenState(SeenStatus? Status, bool IsActive, Retry Retry)
{
    /// <summary>The error at the time of this state, so that another error makes two states differ.</summary>
    public HubException? Error { get; } = Retry.ReportedError;

    public ViewPart AsPart() => new(HasData: Status is not null, HasResult: Status is not null || IsActive, IsActive, Retry);
}

/// <param name="Time">Null while the key is online, and if the time is unknown.</param>
internal readonly record struct SeenStatus(bool IsOnline, DateTimeOffset? Time);
