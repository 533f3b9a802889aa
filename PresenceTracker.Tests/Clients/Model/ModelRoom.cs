using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.Tests.Clients.Model;

/// <summary>A room, and what the application may expect of it, judging only by the calls that it made and their results.</summary>
internal sealed class ModelRoom
{
    private readonly List<(string Json, Task Call)> _metas = [];
    private Task? _entry;
    private string? _key;
    private bool _isDeclarative;

    public ModelRoom(PresenceHubClient client, string topic) => Room = new PresenceRoom(client, topic);

    public PresenceRoom Room { get; }

    public List<Task> Calls { get; } = [];

    public ConcurrentQueue<string> Messages { get; } = [];

    public Feed Feed { get; private set; }

    public bool IsListening { get; private set; }

    public bool IsEntered => _entry is { IsFaulted: false };

    /// <summary>The number of the step in which this room last joined or started to watch its topic.</summary>
    public int EntryOrder { get; private set; }

    public string? ExpectedPresence => _key is null ? null : $"{_key} {_metas.Last(meta => !meta.Call.IsFaulted).Json}";

    /// <param name="key">Null to watch.</param>
    /// <param name="n">The number of the step, which also serves as the meta.</param>
    public void Enter(string? key, int n, Feed feed, bool isDeclarative)
    {
        Leave();
        (_key, _isDeclarative, Feed, EntryOrder) = (key, isDeclarative, feed, n);
        _entry =
            isDeclarative ? SetDesiredState(n)
            : key is null ? Room.WatchAsync()
            : feed == Feed.None ? Room.TrackAsync(key, new { n })
            : Room.JoinAsync(key, new { n });
        RecordMeta(n, _entry);
    }

    public void Update(int n)
    {
        if (_entry is not null && _key is not null)
            RecordMeta(n, _isDeclarative ? SetDesiredState(n) : Room.UpdateAsync(new { n }));
    }

    public void Leave()
    {
        Calls.Add(Room.LeaveAsync());
        _entry = null;
        _metas.Clear();
    }

    public void Listen()
    {
        if (!IsListening)
            Room.MessageReceived += message => Messages.Enqueue(message.Name);
        IsListening = true;
    }

    private Task SetDesiredState(int n)
    {
        Room.SetDesiredState(_key, new { n }, watchOnly: _key is null, Feed);
        return Task.CompletedTask;
    }

    private void RecordMeta(int n, Task call)
    {
        _metas.Add(($$"""{"n":{{n}}}""", call));
        Calls.Add(call);
    }
}
