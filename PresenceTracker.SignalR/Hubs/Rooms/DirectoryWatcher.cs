using System.Threading.Channels;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.UserTracking;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Runs <see cref="HubRoomOptions{TMeta}.OnRoomsChanged"/> for one connection. The session treats it as a feed. Thread-safe.
/// </summary>
internal sealed class DirectoryWatcher(
    RoomDirectory directory,
    ClientSession session,
    CallbackRunner runner,
    Func<HubRecipient, IReadOnlyList<DirectoryEntry>, Task> callback
) : ITopicFollower
{
    // A guess at a name and a count in JSON. The callback may send the state too.
    private const int BytesPerRoom = 64;

    private readonly Channel<bool> _woken = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest }
    );
    private readonly TaskCompletionSource _firstCall = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // What the last list was filtered by.
    private volatile HiddenKeys? _checkedWith;
    private ArraySegment<DirectoryEntry>? _reported;

    public required string Prefix { get; init; }

    public required int Limit { get; init; }

    /// <summary>Completes when the first list has been sent, or the watcher has ended.</summary>
    public Task FirstCall => _firstCall.Task;

    public void Start() => session.Registry.Background.Observe(nameof(DirectoryWatcher), Task.Run(RunAsync));

    /// <param name="hasChanged">Whether the list without hidden keys differs from that of the previous check.</param>
    /// <param name="mayHaveChanged">Whether any presence or state has changed.</param>
    public void OnChecked(bool hasChanged, bool mayHaveChanged)
    {
        var hidden = session.HiddenKeys.Current;
        if (hasChanged || hidden != _checkedWith || (mayHaveChanged && !hidden.IsEmpty))
            _woken.Writer.TryWrite(true);
    }

    public Task EndAsync()
    {
        _woken.Writer.TryComplete();
        _firstCall.TrySetResult();
        _ = runner.EndAsync();
        return Task.CompletedTask;
    }

    private async Task RunAsync()
    {
        directory.Add(this);
        try
        {
            await ReportAsync().ConfigureAwait(false);
            _firstCall.TrySetResult();
            await foreach (var _ in _woken.Reader.ReadAllAsync().ConfigureAwait(false))
                await ReportAsync().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (session.Client.Aborted.IsCancellationRequested)
        {
            // The connection has ended while the watcher waited for memory.
        }
        finally
        {
            directory.Remove(this);
        }
    }

    private async Task ReportAsync()
    {
        var rooms = Select();
        var isUnchanged = _reported is { } reported && DirectoryEntry.AreSame(reported, rooms);

        // Also if it is unchanged, so that this watcher keeps no older list alive.
        _reported = rooms;
        if (isUnchanged)
            return;

        await runner.WaitForMemoryAsync(rooms.Sum(room => (long)BytesPerRoom + (room.Value.State?.Utf8.Length ?? 0))).ConfigureAwait(false);

        // A user may have been hidden during the wait.
        _reported = rooms = Select();
        await runner.CallAsync(callback, rooms).ConfigureAwait(false);
        await runner.FlushAsync().ConfigureAwait(false);
    }

    private ArraySegment<DirectoryEntry> Select()
    {
        var hidden = _checkedWith = session.HiddenKeys.Current;
        return directory.Select(directory.Checked, Prefix, Limit, hidden);
    }
}
