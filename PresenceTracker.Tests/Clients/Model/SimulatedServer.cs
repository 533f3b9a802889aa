using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Model;

/// <summary>Holds the presences, on virtual time. Each <see cref="SimulatedConnection"/> implements the hub methods.</summary>
internal sealed class SimulatedServer(int seed = 1) : ModelServer
{
    private readonly List<Entry> _presences = [];
    private int _lastMessageId;

    public VirtualScheduler Time { get; } = new();

    public Random Random { get; } = new(seed);

    /// <summary>Whether it is an application's hub with only the basic methods: no views, token renewal or single rejected keys.</summary>
    public bool IsBasicHub { get; set; }

    public int TopicsMax { get; init; } = 100;

    public TimeSpan TokenLifetime { get; set; } = TimeSpan.FromDays(1);

    public TimeSpan TokenDelay { get; init; }

    public int TokensIssued { get; private set; }

    public TimeSpan NextReplyDelay { get; set; }

    /// <summary>How many of the next connection attempts fail with HTTP 503.</summary>
    public int RejectedAttempts { get; set; }

    /// <summary>The client ID of every connection attempt so far.</summary>
    public List<string> Attempts { get; } = [];

    public ILogger? Logger { get; init; }

    public List<SimulatedConnection> Connections { get; } = [];

    /// <summary>Every call so far, as the method followed by its arguments in JSON.</summary>
    public List<string> Calls { get; } = [];

    public override PresenceHubClient CreateClient() =>
        new(
            new SimulatedTransport(this) { TokenProvider = IssueToken },
            new() { SynchronizationContext = Time.Context, Logger = Logger },
            Time,
            Random
        );

    public override void DropConnection() => Connections.FirstOrDefault()?.Close(new IOException("The network is down."));

    public override Task AskToMoveAsync(int rejectedAttempts)
    {
        RejectedAttempts = rejectedAttempts;
        Connections.LastOrDefault()?.Send("presence_move");
        return Task.CompletedTask;
    }

    /// <summary>Publishes a number. Each connection is on a node of its own, which receives it after that connection's lag.</summary>
    public void Publish(string topic, int number)
    {
        var message = new
        {
            name = "tick",
            payload = number,
            id = $"{++_lastMessageId}",
        };
        Connections.ForEach(connection => connection.Offer(topic, message));
    }

    public override void DelayNextReply(TimeSpan delay) => NextReplyDelay = delay;

    public override Task ReauthorizeAsync()
    {
        Connections.ForEach(connection => connection.Reauthorize());
        return Task.CompletedTask;
    }

    public override Task SetOtherUserAsync(string topic, string key, int device, int? meta)
    {
        SetPresence(topic, (key, device), meta is null ? null : key, $$"""{"n":{{meta}}}""");
        return Task.CompletedTask;
    }

    public override Task PassTimeAsync(TimeSpan duration)
    {
        Time.Advance(duration.TotalSeconds);
        return Task.CompletedTask;
    }

    public override Task ConvergeAsync(Action assert)
    {
        Time.Advance(seconds: 150);
        assert();
        return Task.CompletedTask;
    }

    public override void AssertTopic(string topic, TopicUse expected) => Assert.Equal(expected, Assert.Single(Connections).UseOf(topic));

    public override bool IsOnline(string key) => _presences.Exists(entry => entry.Key == key);

    public override void StopFaults()
    {
        base.StopFaults();
        (NextReplyDelay, TokenLifetime, RejectedAttempts) = (TimeSpan.Zero, TimeSpan.FromDays(1), 0);
    }

    public Entry? FindPresence(string topic, object owner) => _presences.Find(entry => entry.Topic == topic && entry.Owner.Equals(owner));

    public Dictionary<string, object> StateOf(string topic) => ToState(_presences.Where(entry => entry.Topic == topic));

    public object CountOf(string topic) => new { keys = StateOf(topic).Count, metas = _presences.Count(entry => entry.Topic == topic) };

    /// <param name="key">Null to remove the owner's presence.</param>
    public void SetPresence(string topic, object owner, string? key, string meta = "{}")
    {
        var before = FindPresence(topic, owner);
        var after = key is null ? null : new Entry(topic, owner, key, meta, $"{Random.NextInt64()}", before?.Ref);
        if ((after ?? before) is not { } changed)
            return;

        _presences.RemoveAll(entry => entry == before);
        if (after is not null)
            _presences.Add(after);
        var diff = new { joins = ToState([after]), leaves = ToState([before]) };
        Connections.ForEach(connection => connection.OnPresenceChanged(topic, changed.Key, diff));
    }

    private static Dictionary<string, object> ToState(IEnumerable<Entry?> entries) =>
        entries
            .OfType<Entry>()
            .GroupBy(entry => entry.Key)
            .ToDictionary(user => user.Key, object (user) => new { metas = user.Select(entry => entry.ToJson()) });

    // A token is its time of expiry, in ticks.
    private Task<string?> IssueToken()
    {
        if (TokenFaults.TryDequeue(out var fault))
            return fault;

        TokensIssued++;
        var token = new TaskCompletionSource<string?>();
        Time.After(TokenDelay, () => token.SetResult($"{(Time.Now + TokenLifetime).Ticks}"));
        return token.Task;
    }

    public sealed record Entry(string Topic, object Owner, string Key, string Meta, string Ref, string? PreviousRef)
    {
        public JsonNode ToJson()
        {
            var json = JsonNode.Parse(Meta)!;
            (json["phx_ref"], json["phx_ref_prev"]) = (Ref, PreviousRef);
            return json;
        }
    }
}
