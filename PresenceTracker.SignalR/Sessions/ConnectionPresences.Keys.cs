using System.Collections.Immutable;

namespace PresenceTracker.SignalR.Sessions;

// Friends lists that arrive in parts. The connection watches only the keys that the authorizer allows.
internal sealed partial class ConnectionPresences
{
    // Shorter than the 30 s after which our clients give up a connection that does not reply.
    private static readonly TimeSpan KeySearchTimeout = TimeSpan.FromSeconds(20);

    private static readonly Refusal KeySearchTimedOut = new(PresenceErrorCode.Unavailable, "Checking access to the keys timed out.");

    private RejectedKeyFinder? _rejectedKeyFinder;
    private KeyUpload? _keyUpload;
    private int _keyRechecks;

    /// <summary>Receives one part of a list. The part that completes it replaces the watched keys.</summary>
    public Task WatchKeysAsync(IReadOnlyCollection<string> part, int offset, int total) =>
        ExclusiveAsync(async () =>
        {
            if (AppendKeys(part, offset, total) is not { } keys)
                return false;

            using var timeout = new CancellationTokenSource(KeySearchTimeout, Session.Registry.Time);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(_end.Token, timeout.Token);
            try
            {
                _rejectedKeyFinder ??= new RejectedKeyFinder(Session);
                var previous = _keys.Watched.Rejected ?? ImmutableDictionary<string, Refusal>.Empty;
                var rejected = await _rejectedKeyFinder.FindAsync(keys, previous, end.Token);
                await _keys.WatchAsync(new WatchedKeys(keys, rejected), reportsRejected: !rejected.IsEmpty);
                return true;
            }
            catch (OperationCanceledException) when (timeout.IsCancellationRequested)
            {
                throw KeySearchTimedOut.ToException();
            }
        });

    /// <returns>The complete list; null if more parts must follow.</returns>
    private string[]? AppendKeys(IReadOnlyCollection<string> part, int offset, int total)
    {
        ArgumentNullException.ThrowIfNull(part, "keys");
        Session.CheckKeyLimits(part, total);
        var upload = offset == 0 ? new KeyUpload([], total) : _keyUpload;
        if (upload is null || upload.Keys.Count != offset || upload.Total != total || part.Count > total - offset)
        {
            var invalid = $"Invalid part: {part.Count} keys at offset {offset} of {total}.";
            throw Refusal.Invalid($"{invalid} Send the parts in order from offset 0, with the same total.").ToException();
        }

        foreach (var key in part)
            _tracker.Settings.CheckKey(key);
        upload.Keys.AddRange(part);
        _keyUpload = upload.Keys.Count < total ? upload : null;
        return _keyUpload is null ? [.. upload.Keys.Distinct()] : null;
    }

    /// <summary>Authorizes the list again, and applies any change to the rejected keys.</summary>
    private async Task RecheckKeysAsync(WatchedKeys watched, CancellationToken cancellationToken)
    {
        var recheck = Interlocked.Increment(ref _keyRechecks);
        var rejected = await _rejectedKeyFinder!.FindAsync(watched.Keys, watched.Rejected!, cancellationToken);
        if (ChangedList() is null)
            return;

        // Applying the list needs the keys that are hidden from this client. Wait for them here, so that a reload of them does not count
        // against the short timeout below.
        await Session.LoadHiddenKeysAsync();
        var applied = ExclusiveAsync(async () =>
        {
            if (ChangedList() is { } changed)
                await _keys.WatchAsync(changed, reportsRejected: true);
            return true;
        });
        await applied.WaitAsync(ClientSession.RevokeTimeout, Session.Registry.Time, cancellationToken);

        WatchedKeys? ChangedList()
        {
            // A list that has replaced this one gets its own check.
            var current = _keys.Watched;
            if (current.Keys != watched.Keys)
                return null;

            // Checks can finish out of order, so only the latest one may restore access.
            var next = recheck == Volatile.Read(ref _keyRechecks) ? rejected : current.Rejected!.SetItems(rejected);
            return next.Keys.ToHashSet().SetEquals(current.Rejected!.Keys) ? null : current with { Rejected = next };
        }
    }

    private sealed record KeyUpload(List<string> Keys, int Total);
}
