namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Builds a topic's member list from the states and diffs that a client receives. Each join resets the list.</summary>
internal sealed class ListBuildingClient : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly IRoomClient _client;
    private readonly string _key;
    private readonly Task _reading;

    // This client's ref in each state received. Every join has a different ref.
    private readonly HashSet<string> _joins = [];
    private ClientPresenceList _list = new();

    /// <param name="key">A key that no other client uses in the topic.</param>
    public ListBuildingClient(IRoomClient client, string key)
    {
        (_client, _key) = (client, key);
        _reading = Task.Run(ReadAsync);
    }

    public int Messages { get; private set; }

    public Task JoinAsync() => _client.JoinAsync();

    public Task LeaveAsync() => _client.LeaveAsync();

    /// <summary>Waits until the key <c>last</c> is listed, then asserts that the list equals the view.</summary>
    public async Task EndsWithAsync(string last, TopicView view)
    {
        await Expect.UntilAsync(() => _reading.IsCompleted || Lists(last), $"{last} to be listed");
        if (_reading.IsCompleted)
        {
            await _reading;
        }

        lock (_gate)
        {
            _list.AssertEqualTo(view);
        }
    }

    /// <summary>Throws if the client received a duplicate state or join, or a leave of an unknown presence.</summary>
    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _reading;
    }

    private bool Lists(string key)
    {
        lock (_gate)
        {
            return _list.Lists(key);
        }
    }

    private async Task ReadAsync()
    {
        await foreach (var message in _client.Events())
        {
            lock (_gate)
            {
                if (message.Name == HubEvent.State)
                {
                    var own = Assert.Single(HubEvent.Refs(message.Data), presence => presence.Key == _key);
                    Assert.True(_joins.Add(own.Ref), $"{_key} was sent a second state for one join");
                    _list = new ClientPresenceList();
                }

                _list.Apply(message);
                Messages++;
            }
        }
    }
}
