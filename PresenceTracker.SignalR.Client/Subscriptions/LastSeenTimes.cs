using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Keeps the keys of all last-seen views on the friends list, and looks up the time of each one that is offline. A client that has such
/// views must not use its friends list for anything else.
/// </summary>
internal sealed class LastSeenTimes(Reconciler reconciler) : Subscription
{
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly Retry _retry = new(reconciler);

    public override string Subject => "the last-seen times";

    private KeysSubscription Keys => reconciler.Keys;

    public Entry EntryOf(string key) => _entries[key];

    public void Change(HubView view, IEnumerable<string> added, IEnumerable<string> removed)
    {
        foreach (var key in added)
        {
            if (!_entries.TryGetValue(key, out var entry))
                _entries[key] = entry = new Entry(key, _retry);
            entry.Views.Add(view);
        }

        foreach (var entry in removed.Select(EntryOf))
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
        var lookups = keys.Select(EntryOf).Select(entry => (Entry: entry, Version: VersionOf(entry))).ToList();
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

    // A lookup is valid until this sum changes. States count: the server sends one after a reconnect, and when it hides or reveals a key.
    private long VersionOf(Entry entry) => entry.TimesOnline + Keys.StateCount;

    // One key that the client may not watch would fail the whole lookup.
    private bool NeedsLookup(Entry entry) =>
        entry.Lookup?.Version != VersionOf(entry)
        && Keys.Reported.Contains(entry.Key)
        && !Keys.Rejected.Contains(entry.Key)
        && !Keys.Friends.Online.Contains(entry.Key);

    /// <returns>Whether the entry has changed.</returns>
    private bool Update(Entry entry)
    {
        var before = (entry.Status, entry.IsActive, entry.Error);
        (entry.IsActive, entry.Retry) = (true, _retry);
        if (Keys.Rejected.Contains(entry.Key))
        {
            entry.Status = null;
        }
        else if (!Keys.Reported.Contains(entry.Key))
        {
            (entry.IsActive, entry.Retry) = (false, Keys.ListFailure ?? _retry);
            if (entry.Retry.ReportedError is not null)
                entry.Status = null;
        }
        else if (Keys.Friends.Online.Contains(entry.Key))
        {
            entry.TimesOnline++;
            entry.Status = new(IsOnline: true, Time: null);
        }
        else if (entry.Lookup is { } lookup && lookup.Version == VersionOf(entry))
        {
            entry.Status = new(IsOnline: false, lookup.Time);
        }
        else
        {
            // The previous status stays during the lookup, so that a user who leaves is not shown as never seen in between.
            entry.IsActive = false;
            if (_retry.Error is not null)
                entry.Status = new(IsOnline: false, Time: null);
        }

        entry.Error = entry.Retry.ReportedError;
        return before != (entry.Status, entry.IsActive, entry.Error);
    }

    internal sealed class Entry(string key, Retry retry) : IViewSource
    {
        public string Key => key;

        public HashSet<HubView> Views { get; } = [];

        /// <summary>Increases while the key is online, so that the reply to an earlier lookup does not count.</summary>
        public long TimesOnline { get; set; }

        public (long Version, DateTimeOffset? Time)? Lookup { get; set; }

        public SeenStatus? Status { get; set; }

        public bool HasData => Status is not null;

        public bool IsActive { get; set; }

        public Retry Retry { get; set; } = retry;

        /// <summary>The error that the views have last been refreshed with.</summary>
        public HubException? Error { get; set; }
    }
}

/// <param name="Time">Null while the key is online, and if the time is unknown.</param>
internal readonly record struct SeenStatus(bool IsOnline, DateTimeOffset? Time);
