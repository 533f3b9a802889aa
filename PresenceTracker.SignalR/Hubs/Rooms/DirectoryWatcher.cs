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
    private readonly Channel<bool> _signals = Channel.CreateBounded<bool>(1);
    private readonly TaskCompletionSource _firstCall = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // What the last list was filtered by. It is null at first, so that the next check corrects a list that was newer than the shared one.
    private volatile HiddenKeys? _checkedWith;

    /// <summary>Completes when the first list has been sent, or the watcher has ended.</summary>
    public Task FirstCall => _firstCall.Task;

    public void Start()
    {
        directory.Add(this);
        session.Registry.Background.Observe(nameof(DirectoryWatcher), Task.Run(RunAsync));
    }

    /// <param name="hasChanged">Whether the list without hidden keys has changed.</param>
    /// <param name="mayHaveChanged">Whether any presence or state has changed.</param>
    public void OnChecked(bool hasChanged, bool mayHaveChanged)
    {
        var hidden = session.HiddenKeys.Current;
        if (hasChanged || hidden != _checkedWith || (mayHaveChanged && !hidden.IsEmpty))
            _signals.Writer.TryWrite(true);
    }

    public Task EndAsync()
    {
        directory.Remove(this);
        _signals.Writer.TryComplete();
        _firstCall.TrySetResult();
        _ = runner.EndAsync();
        return Task.CompletedTask;
    }

    private async Task RunAsync()
    {
        var reported = directory.List(session.HiddenKeys.Current);
        await ReportAsync(reported).ConfigureAwait(false);
        _firstCall.TrySetResult();
        await foreach (var _ in _signals.Reader.ReadAllAsync().ConfigureAwait(false))
        {
            var rooms = directory.ListAsChecked(_checkedWith = session.HiddenKeys.Current);
            if (!DirectoryEntry.AreSame(reported, rooms))
                await ReportAsync(reported = rooms).ConfigureAwait(false);
        }
    }

    private async Task ReportAsync(DirectoryEntry[] rooms)
    {
        await runner.CallAsync(callback, rooms).ConfigureAwait(false);
        await runner.FlushAsync().ConfigureAwait(false);
    }
}
