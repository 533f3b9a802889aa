using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>One value of a meta. Compared by reference, so that every update is sent, even if its JSON is unchanged.</summary>
internal sealed class MetaVersion(JsonElement json)
{
    public JsonElement Json => json;

    public bool IsResent { get; init; }
}

/// <summary>
/// The meta that the application wants to publish in a topic, and the tasks of its pending updates. After <see cref="Set"/>, the client
/// calls <see cref="OnSending"/> as it sends <see cref="Latest"/>, and <see cref="Accept"/> or <see cref="RollBack"/> on the reply.
/// The server may accept a rapid update unchecked, and reject it later. Unless a newer one waits, <see cref="Resend"/> then repeats the
/// value as a new version (<c>IsResent</c>) to get a verdict. Its task has already completed, so the room reports a rejection as an event.
/// </summary>
internal sealed class DesiredMeta(JsonElement initial)
{
    // Updates that are sent together share a task, because a game may update sixty times a second while it is disconnected.
    private readonly List<TaskCompletionSource> _sent = [];
    private TaskCompletionSource? _unsent;

    public MetaVersion Latest { get; private set; } = new(initial);

    /// <summary>The last version that the server accepted, on any connection.</summary>
    public MetaVersion? Accepted { get; private set; }

    public void Set(JsonElement meta) => Latest = new MetaVersion(meta);

    public void Resend()
    {
        if (_unsent is null)
            Latest = new MetaVersion(Latest.Json) { IsResent = true };
    }

    /// <summary>Completes with the server's reply to the latest version, or to a later one.</summary>
    public Task WhenAccepted() => (_unsent ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public void OnSending()
    {
        if (_unsent is not null)
            _sent.Add(_unsent);
        _unsent = null;
    }

    public void Accept(MetaVersion version)
    {
        Accepted = version;
        CompleteSent(update => update.SetResult());
    }

    /// <summary>Fails the updates that were sent, and returns to the accepted version unless a newer one is waiting.</summary>
    public void RollBack(MetaVersion rejected, HubException error)
    {
        if (Latest == rejected)
            Latest = Accepted!;
        else if (Latest.IsResent)
            Latest = new MetaVersion(Accepted!.Json) { IsResent = true };
        CompleteSent(update => update.SetException(error));
    }

    public void CompleteAll(Action<TaskCompletionSource> complete)
    {
        OnSending();
        CompleteSent(complete);
    }

    private void CompleteSent(Action<TaskCompletionSource> complete)
    {
        _sent.ForEach(complete);
        _sent.Clear();
    }
}
