using System.Collections.Immutable;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Keeps the server's list of watched keys (users) equal to the one that the <see cref="FriendsList"/> wants. Any change resends the whole
/// list. The server answers with a state (the keys that are online), then sends diffs. The reconciler (the client's control loop) calls
/// <see cref="Plan"/> for the next hub call, <see cref="Publish"/> to update the status, and <see cref="Reset"/> when the connection ends.
/// If any key or the whole list is rejected, the list must be resent (<c>_mustSend</c>), once <c>_retry</c> is no longer blocked.
/// <c>WatchPresenceKeys</c> uploads the list in batches, watches the allowed keys, and reports the others to <see cref="OnKeysRejected"/>.
/// The fallback for an application's own hub, <c>SubscribeKeys</c>, fails as a whole for one rejected key. The client then omits the
/// key that the error names, resends the rest, and later tries the omitted keys again, one more per retry.
/// </summary>
internal sealed class KeysSubscription(Reconciler reconciler) : Subscription
{
    public static readonly ImmutableSortedSet<string> NoKeys = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    private readonly Retry _retry = new(reconciler);

    private readonly List<string> _omitted = []; // With SubscribeKeys, the keys that are left out, least recently tried first.
    private ImmutableSortedSet<string> _desired = NoKeys;
    private ImmutableSortedSet<string>? _shownAsActive; // The list last shown as Active.
    private bool _isActiveWithoutData;
    private string[] _sent = [];
    private bool _mustSend;

    private (string[] Keys, int Offset)? _upload; // A partly uploaded list, and the index of its next batch.
    private bool _awaitsState;

    // Whether the server is reporting changes for some list. If it rejects a new list, the previous one stays in effect.
    private bool _isSubscribed;

    private bool _usesSubscribeKeys;
    private bool _hasAccessToAnyKey;
    private bool _hadAccessOnEarlierConnection; // If so, and this one is denied every key, a reconnect with a new token may help.

    public override string Subject => "the friends list";

    public override bool IsActiveWithoutData => _isActiveWithoutData;

    public FriendsList Friends { get; } = new(reconciler);

    public ImmutableSortedSet<string> Rejected { get; private set; } = NoKeys;

    /// <summary>The keys that this connection's last state covered, even if rejected. Only these get a last-seen lookup.</summary>
    public ImmutableSortedSet<string> Reported { get; private set; } = NoKeys;

    public long StateCount { get; private set; } // A new state makes the last-seen times that were looked up outdated.

    /// <summary>Set if the list as a whole was rejected or ended since its last state. Last-seen views then show this error.</summary>
    public Retry? ListFailure { get; private set; }

    public void Change(Func<ImmutableSortedSet<string>, ImmutableSortedSet<string>> change)
    {
        var keys = change(_desired);
        if (keys == _desired)
            return;

        (_desired, Rejected, Reported) = (keys, Rejected.Intersect(keys), Reported.Intersect(keys));
        _mustSend = !keys.IsEmpty || reconciler.Connector.Session is not null;
        _omitted.RemoveAll(key => !keys.Contains(key));
        Friends.KeepOnly(keys);
        _retry.Unblock();
    }

    public override Step? Plan() =>
        _upload is var (keys, offset) ? WatchKeys(keys, offset)
        : !_mustSend || _retry.IsBlocked ? null
        : _usesSubscribeKeys ? SubscribeKeys()
        : WatchKeys([.. _desired], offset: 0);

    public override void Publish(Step? next)
    {
        var isConfirmed = next is null && !_mustSend && !_awaitsState;
        if (isConfirmed)
        {
            _retry.Clear();
            Rejected = NoKeys;
        }

        _isActiveWithoutData = !isConfirmed && _shownAsActive == _desired && _retry.Error is null && reconciler.IsRestoring;
        var isActive = isConfirmed || _isActiveWithoutData;
        _shownAsActive = isActive ? _desired : null;
        var withoutError = isActive ? PresenceSubscriptionStatus.Active : PresenceSubscriptionStatus.Pending;
        if (reconciler.Connector.IsDisposed)
            Friends.SetStatus(PresenceSubscriptionStatus.Ended, error: null);
        else if (_desired.IsEmpty)
            Friends.SetStatus(PresenceSubscriptionStatus.Idle, error: null);
        else
            Friends.SetStatus(_retry.Status ?? withoutError, _retry.ReportedError);
    }

    public override void Reset()
    {
        _hadAccessOnEarlierConnection |= _hasAccessToAnyKey;
        (_mustSend, _upload, Reported) = (!_desired.IsEmpty, null, NoKeys);
        _awaitsState = _isSubscribed = _usesSubscribeKeys = _hasAccessToAnyKey = false;
    }

    public override void RetryNow()
    {
        _omitted.Clear();
        _retry.Restart();
    }

    public void OnState(JsonElement online)
    {
        (_awaitsState, _isSubscribed) = (false, true);
        (Reported, StateCount, ListFailure) = (_desired.Intersect(_sent), StateCount + 1, null);
        _hasAccessToAnyKey |= Rejected.Count < _desired.Count;
        Friends.SetOnline(_desired.Intersect(KeysIn(online)));
    }

    public void OnDiff(JsonElement diff) =>
        Friends.SetOnline(
            Friends.Online.Union(KeysIn(diff.GetProperty("online")).Where(_desired.Contains)).Except(KeysIn(diff.GetProperty("offline")))
        );

    /// <param name="notices">Maps every currently rejected key to its error.</param>
    public void OnKeysRejected(JsonElement notices)
    {
        Rejected = _desired.Intersect(notices.EnumerateObject().Select(notice => notice.Name));
        if (Rejected.IsEmpty)
        {
            _retry.Unblock();
            return;
        }

        var errors = Rejected.Select(key => HubExceptionExtensions.FromNotice(notices.GetProperty(key)));
        var error = errors.FirstOrDefault(error => ErrorPolicy.RecoveryFrom(error) != Recovery.None) ?? errors.First();
        reconciler.LogRejection("WatchPresenceKeys", Subject, error);
        Fail(error, affectsAllKeys: Rejected.Count == _desired.Count);
    }

    // No key goes offline yet: the reply to the resent list shows which keys are affected.
    public override void OnEnded(HubException error)
    {
        _isSubscribed = _hasAccessToAnyKey = _hadAccessOnEarlierConnection = false;
        (Reported, ListFailure) = (NoKeys, _retry);
        _retry.Restart();
        Fail(error, affectsAllKeys: true);
    }

    private static IEnumerable<string> KeysIn(JsonElement array) => array.EnumerateArray().Select(key => key.GetString()!);

    // Only access errors and reserved names concern a single key. The longest match wins, because one key can contain another.
    private static string? FindKeyNamedIn(HubException error, string[] keys) =>
        ErrorPolicy.RecoveryFrom(error) == Recovery.NewCredentials || error.GetErrorCode() == PresenceErrorCodes.ReservedName
            ? keys.Where(key => error.Message.Contains(key, StringComparison.Ordinal))
                .Where(key => Regex.IsMatch(error.Message, $@"(?<!\w){Regex.Escape(key)}(?!\w)", RegexOptions.CultureInvariant))
                .MaxBy(key => key.Length)
            : null;

    private Step WatchKeys(string[] keys, int offset)
    {
        var batch = WireValues.KeyBatch(keys, offset);
        return new Step(StepKind.Update, "WatchPresenceKeys", [batch, offset, keys.Length], OnAccepted, OnRejected)
        {
            Sending = offset == 0 ? () => OnSending(keys) : null,
        };

        void OnAccepted() => _upload = offset + batch.Length < keys.Length ? (keys, offset + batch.Length) : null;

        void OnRejected(HubException error)
        {
            _upload = null;
            if (error.GetErrorCode() == PresenceErrorCodes.InvalidRequest)
                _usesSubscribeKeys = _mustSend = true; // The hub does not offer WatchPresenceKeys.
            else
                OnListRejected(error);
        }
    }

    private Step SubscribeKeys()
    {
        string[] keys = [.. _desired.Except(_omitted)];
        return new Step(StepKind.Update, "SubscribeKeys", [keys], OnAccepted, OnRejected) { Sending = () => OnSending(keys) };

        void OnAccepted()
        {
            Rejected = _desired.Except(keys).Intersect(Rejected);
            if (_mustSend || Rejected.IsEmpty)
                return;

            // The rest is accepted, so schedule a retry. It adds only one key, because each rejection costs a rate-limited call.
            _mustSend = true;
            if (_omitted.Count > 0)
                _omitted.RemoveAt(0);
            _retry.Fail(_retry.Error!);
        }

        void OnRejected(HubException error)
        {
            if (FindKeyNamedIn(error, keys) is not { } key)
            {
                OnListRejected(error);
                return;
            }

            if (_desired.Contains(key))
                _omitted.Add(key);
            Rejected = _desired.Intersect(Rejected.Add(key));
            Friends.SetOnline(Friends.Online.Remove(key));
            Fail(error, affectsAllKeys: keys.Length == 1);
            _retry.SkipBackoff(); // The list without this key is a different request, so it is sent at once.
        }
    }

    // The server sends no state for an empty list.
    private void OnSending(string[] keys) => (_sent, _mustSend, _awaitsState) = (keys, false, keys.Length > 0);

    private void OnListRejected(HubException error)
    {
        if (!_isSubscribed && !ErrorPolicy.IsTransient(error))
            Friends.SetOnline(NoKeys);
        ListFailure = _retry;
        Fail(error, affectsAllKeys: true);
    }

    private void Fail(HubException error, bool affectsAllKeys)
    {
        var hasUnsentChange = _mustSend && !_retry.IsBlocked; // The error is about an older list, so the new one need not wait.
        _mustSend = true;
        _retry.Fail(error, mayReconnect: affectsAllKeys && _hadAccessOnEarlierConnection && !_hasAccessToAnyKey);
        if (hasUnsentChange)
            _retry.SkipBackoff();
        Friends.RaiseRefused(error);
    }
}
