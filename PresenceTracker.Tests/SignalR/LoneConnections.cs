using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Tests.SignalR;

/// <summary>What serves the connections of a node, without a server.</summary>
internal sealed class LoneConnections : IDisposable
{
    private static readonly IOptions<PresenceHubOptions> Defaults = Options.Create(new PresenceHubOptions());

    private readonly Tracker _tracker;
    private readonly EnricherCalls _enricher;

    /// <param name="ofFeeds">Of the node whose changes they are told, if that is another one.</param>
    public LoneConnections(Tracker tracker, Tracker? ofFeeds = null, PresenceHubOptions? feedOptions = null, TimeProvider? feedTime = null)
    {
        _tracker = tracker;
        _enricher = new EnricherCalls(ofFeeds ?? tracker, Defaults, NullLogger<EnricherCalls>.Instance);
        Sessions = new SessionRegistry(tracker, Defaults, NullLogger<SessionRegistry>.Instance);
        Feeds = new TopicFeeds(
            ofFeeds ?? tracker,
            _enricher,
            feedOptions ?? Defaults.Value,
            Sessions.Budget.Presence,
            NullLogger<TopicFeeds>.Instance
        )
        {
            Time = feedTime ?? TimeProvider.System,
        };
    }

    public SessionRegistry Sessions { get; }

    public TopicFeeds Feeds { get; }

    public ConnectionPresences Open(IPresenceClient client, IPresenceAuthorizer? authorizer = null, TimeProvider? time = null)
    {
        var policy = new AccessPolicy(_tracker, authorizer ?? new OpenAuthorizer(), Defaults);
        var presences = new ConnectionPresences(_tracker, Sessions, Feeds, policy, client, time);
        presences.Session.Start();
        return presences;
    }

    public void Dispose()
    {
        Feeds.Dispose();
        Sessions.Dispose();
        _enricher.Dispose();
    }
}

/// <summary>A connection that tells when it is aborted.</summary>
/// <param name="send">What becomes of a message to it; by default it is taken.</param>
internal sealed class LoneClient(Func<FeedMessage, ValueTask>? send = null) : IPresenceClient
{
    private readonly CancellationTokenSource _aborted = new();

    public string ConnectionId { get; } = Guid.NewGuid().ToString("N");

    /// <summary>Called once, when the client is next asked who it is.</summary>
    public Action? Asked { get; set; }

    public PresenceCaller Caller
    {
        get
        {
            var asked = Asked;
            Asked = null;
            asked?.Invoke();
            return new PresenceCaller(ConnectionId, UserId: null, User: null);
        }
    }

    public CancellationToken Aborted => _aborted.Token;

    public bool IsAborted => _aborted.IsCancellationRequested;

    public ValueTask SendAsync(FeedMessage message) => send?.Invoke(message) ?? ValueTask.CompletedTask;

    public ClientKind Kind => ClientKind.Hub;

    public Task<bool> ReportEndedAsync(SubscriptionKind kind, string? topic, Refusal reason) => Task.FromResult(false);

    public Task CloseAsync(Refusal reason) => _aborted.CancelAsync();

    public void Abort() => _aborted.Cancel();
}
