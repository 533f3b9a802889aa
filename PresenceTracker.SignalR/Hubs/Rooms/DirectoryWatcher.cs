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
    Func<HubRecipient, DirectoryEntry[], Task> callback
) : ITopicFollower
{
    private readonly Channel<DirectoryEntry[]> _checked = Channel.CreateBounded<DirectoryEntry[]>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest }
    );
    private readonly TaskCompletionSource _firstCall = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // What the last list was filtered by. It is null at first, because the first list is not that of a check.
    private volatile HiddenKeys? _checkedWith;

    /// <summary>Completes when the first list has been sent, or the watcher has ended.</summary>
    public Task FirstCall => _firstCall.Task;

    public void Start() => session.Registry.Background.Observe(nameof(DirectoryWatcher), Task.Run(RunAsync));

    /// <param name="rooms">The list without hidden keys, which all such watchers share.</param>
    /// <param name="hasChanged">Whether it differs from that of the previous check.</param>
    /// <param name="mayHaveChanged">Whether any presence or state has changed.</param>
    public void OnChecked(DirectoryEntry[] rooms, bool hasChanged, bool mayHaveChanged)
    {
        var hidden = session.HiddenKeys.Current;
        if (hasChanged || hidden != _checkedWith || (mayHaveChanged && !hidden.IsEmpty))
            _checked.Writer.TryWrite(rooms);
    }

    public Task EndAsync()
    {
        _checked.Writer.TryComplete();
        _firstCall.TrySetResult();
        _ = runner.EndAsync();
        return Task.CompletedTask;
    }

    private async Task RunAsync()
    {
        // In this order, so that no check is older than the first list.
        var reported = directory.List(session.HiddenKeys.Current);
        directory.Add(this);
        try
        {
            await ReportAsync(reported).ConfigureAwait(false);
            _firstCall.TrySetResult();
            await foreach (var shared in _checked.Reader.ReadAllAsync().ConfigureAwait(false))
            {
                var hidden = _checkedWith = session.HiddenKeys.Current;
                var rooms = hidden.IsEmpty ? shared : directory.List(hidden);
                if (!DirectoryEntry.AreSame(reported, rooms))
                    await ReportAsync(reported = rooms).ConfigureAwait(false);
            }
        }
        finally
        {
            directory.Remove(this);
        }
    }

    private async Task ReportAsync(DirectoryEntry[] rooms)
    {
        await runner.CallAsync(callback, rooms).ConfigureAwait(false);
        await runner.FlushAsync().ConfigureAwait(false);
    }
}
