namespace PresenceTracker.Tests.Timeouts;

/// <summary>What a hub client shows. Read it only while the <see cref="VirtualTime"/> is idle.</summary>
internal sealed class Screen
{
    private readonly HashSet<(string Key, string Ref)> _presences = [];

    public Screen(SignalRClient client)
    {
        Client = client;
        _ = ReadAsync();
    }

    public SignalRClient Client { get; }

    /// <summary>The number of keys in the last count.</summary>
    public int Count { get; private set; }

    public bool Shows(string key) => RefsOf(key).Length > 0;

    public string[] RefsOf(string key) => [.. _presences.Where(presence => presence.Key == key).Select(presence => presence.Ref)];

    private async Task ReadAsync()
    {
        await foreach (var next in Client.Events().ConfigureAwait(false))
        {
            if (next.Name == HubEvent.Count)
            {
                Count = next.Data.GetProperty("keys").GetInt32();
            }
            else if (next.Name == HubEvent.State)
            {
                _presences.UnionWith(HubEvent.Refs(next.Data));
            }
            else
            {
                _presences.ExceptWith(next.LeftRefs);
                _presences.UnionWith(next.JoinedRefs);
            }
        }
    }
}
