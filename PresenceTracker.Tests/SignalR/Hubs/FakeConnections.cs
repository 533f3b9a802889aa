using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Configuration;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>A node's sessions and feeds, without a web server.</summary>
internal sealed class FakeConnections : IDisposable
{
    private static readonly IOptions<PresenceHubOptions> Defaults = Options.Create(new PresenceHubOptions());

    private readonly Tracker _tracker;
    private readonly EnricherCalls _enricher;

    /// <param name="feedTracker">The tracker that the feeds subscribe to, if it differs from the one that tracks presences.</param>
    public FakeConnections(Tracker tracker, Tracker? feedTracker = null, PresenceHubOptions? feedOptions = null)
    {
        _tracker = tracker;
        _enricher = new EnricherCalls(feedTracker ?? tracker, Defaults, NullLogger<EnricherCalls>.Instance);
        Sessions = new SessionRegistry(tracker, Defaults, NullLogger<SessionRegistry>.Instance, TimeProvider.System);
        Feeds = new TopicFeeds(
            feedTracker ?? tracker,
            _enricher,
            feedOptions ?? Defaults.Value,
            Sessions.Budget.Presence,
            NullLogger<TopicFeeds>.Instance
        );
    }

    public SessionRegistry Sessions { get; }

    public TopicFeeds Feeds { get; }

    public ConnectionPresences Open(IPresenceClient client, IPresenceAuthorizer? authorizer = null)
    {
        var profiles = new ProfileWriter(_tracker, NullLogger<ProfileFields>.Instance);
        var policy = new AccessPolicy(
            _tracker,
            authorizer ?? new OpenAuthorizer(),
            Defaults,
            profiles,
            new(new PresenceHubOptions { AllowOtherKeys = true }),
            NullLogger<AccessPolicy>.Instance
        );
        var presences = new ConnectionPresences(Sessions, Feeds, policy, client);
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

/// <summary>A fake client that records whether it was aborted.</summary>
/// <param name="send">Handles each outgoing message. By default, messages are discarded.</param>
internal sealed class FakePresenceClient(Func<FeedMessage, ValueTask>? send = null) : IPresenceClient
{
    private readonly CancellationTokenSource _aborted = new();

    public string ConnectionId { get; } = Guid.NewGuid().ToString("N");

    public string? UserId { get; set; }

    /// <summary>Called once, on the next read of <see cref="Caller"/>.</summary>
    public Action? OnCallerRead { get; set; }

    public PresenceCaller Caller
    {
        get
        {
            var callback = OnCallerRead;
            OnCallerRead = null;
            callback?.Invoke();
            return new PresenceCaller(ConnectionId, UserId, User: null);
        }
    }

    public CancellationToken Aborted => _aborted.Token;

    public bool IsAborted => _aborted.IsCancellationRequested;

    public ValueTask SendAsync(FeedMessage message) => send?.Invoke(message) ?? ValueTask.CompletedTask;

    public ClientKind Kind => ClientKind.Hub;

    public Task CloseAsync(Refusal reason) => _aborted.CancelAsync();

    public void Abort() => _aborted.Cancel();
}
