using Akka.Cluster.Tools.Client;
using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Wire;

namespace PresenceTracker.Clients;

/// <summary>
/// Serves <see cref="PresenceClient"/> programs through Akka.Cluster's receptionist, once the node is ready. A client sends one batch of
/// calls at a time, so a batch that arrives while the previous one is running is ignored. Its topic subscriptions live in a session: a
/// child actor, numbered by the client, that gets its <c>Follow</c> (subscribe), <c>Unfollow</c> and <c>Heard</c> (acknowledge) messages.
/// </summary>
internal sealed class ClientGatewayActor : ReceiveActor
{
    public const string Name = "presence-clients";

    /// <summary>The path to which clients send, which is the same on every node.</summary>
    public const string Path = $"/user/{Name}";

    internal const int SessionsMax = 10_000;

    private readonly ILogger _log = Context.GetLogger().AsLogger();
    private readonly Tracker _tracker;
    private readonly ClientCallExecutor _calls;
    private readonly HashSet<IActorRef> _busyClients = [];
    private readonly Dictionary<IActorRef, (ulong Number, IActorRef Actor)> _sessions = [];
    private readonly LogThrottle _logThrottle;
    private bool _hasRedirected;

    public ClientGatewayActor(Tracker tracker)
    {
        _tracker = tracker;
        _logThrottle = new LogThrottle(tracker.SystemClock);
        _calls = new ClientCallExecutor(tracker);
        Receive<IsReady>(_ => ClusterClientReceptionist.Get(Context.System).RegisterService(Self));
        Receive<HasStopped>(_ =>
        {
            RedirectClients();
            Context.Stop(Self);
        });
        Receive<ClientEnvelope>(envelope => Handle(envelope.Message, envelope.Proof));
        Receive<Served>(served =>
        {
            _busyClients.Remove(served.Client);
            served.Client.Tell(new ClientEnvelope(served.Results));
        });
        Receive<ServeFailed>(failed =>
        {
            // The client retries, on this node or another.
            _busyClients.Remove(failed.Client);
            _log.GatewayRequestFailed(failed.Client, failed.Error.Message);
        });
        Receive<SessionEnded>(ended =>
        {
            if (FindSession(ended.Client, ended.Number) is not null)
            {
                _sessions.Remove(ended.Client);
            }
        });
    }

    /// <summary>Wraps a client's message for the gateway, preferring the one on the node that the client is connected to.</summary>
    public static ClusterClient.Send Wrap(ClientMessage message, SharedToken? token) =>
        new(Path, new ClientEnvelope(message) { Proof = GatewayToken.ProofOf(token) }, localAffinity: true);

    protected override void PreStart()
    {
        _tracker.Ready.PipeTo(Self, success: () => new IsReady(), failure: _ => new HasStopped());
        Task.WhenAny(_tracker.Lifecycle.Withdrawn, _tracker.Stopped).PipeTo(Self, success: _ => new HasStopped());
    }

    // A failed session is not restarted. Its client notices the silence and starts a new one.
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    private void Handle(ClientMessage message, ImmutableArray<byte> proof)
    {
        if (!_tracker.IsInSync)
        {
            RedirectClients();
            return;
        }

        // Calls and new subscriptions must prove that the client has the cluster's token. Acknowledgements and unsubscribes need no proof,
        // because they only affect a session that was started with one.
        if (
            _tracker.Settings is { ClusterGatewayRequiresToken: true, Token: { } token }
            && !GatewayToken.IsProven(token, proof)
            && GatewayToken.Reject(message) is { } rejection
        )
        {
            if (_logThrottle.ShouldLog(nameof(GatewayToken)))
            {
                _log.GatewayTokenRejected(Sender);
            }

            Sender.Tell(new ClientEnvelope(rejection));
            return;
        }

        switch (message)
        {
            case ClientMessage.ClientCalls calls:
                Serve(calls, Sender);
                break;
            case ClientMessage.Follow follow:
                (FindSession(Sender, follow.Session) ?? StartSession(follow.Session))?.Tell(follow);
                break;
            case ClientMessage.Unfollow(var session, _):
                FindSession(Sender, session)?.Tell(message);
                break;
            case ClientMessage.Heard(var session, _):
                FindSession(Sender, session)?.Tell(message);
                break;
        }
    }

    // Called when a shard is down or the tracker has stopped. Stopping the receptionist makes its clients connect to another node.
    // Otherwise, calls to that shard would block their clients forever, or the receptionist would have to relay every message.
    private void RedirectClients()
    {
        if (!_hasRedirected)
        {
            _hasRedirected = true;
            _log.GatewayStopped();
            ClusterClientReceptionist.Get(Context.System).Underlying.Tell(PoisonPill.Instance);
        }
    }

    private void Serve(ClientMessage.ClientCalls calls, IActorRef client)
    {
        if (_busyClients.Add(client))
        {
            _calls
                .ServeAsync(calls)
                .PipeTo(Self, success: results => new Served(client, results), failure: error => new ServeFailed(client, error));
        }
    }

    /// <returns>Null if the session has ended. The client then gets no response, and starts a new one.</returns>
    private IActorRef? FindSession(IActorRef client, ulong number) =>
        _sessions.TryGetValue(client, out var session) && session.Number == number ? session.Actor : null;

    /// <summary>Starts a session for the sender, in place of its previous one. Returns null if the session limit is reached.</summary>
    private IActorRef? StartSession(ulong number)
    {
        if (_sessions.TryGetValue(Sender, out var previous))
        {
            Context.Stop(previous.Actor);
        }
        else if (_sessions.Count == SessionsMax)
        {
            _log.GatewayFull(Sender, SessionsMax);
            return null;
        }

        var client = Sender;
        var actor = Context.ActorOf(Props.Create(() => new ClientSessionActor(_tracker, client, number)).WithDeploy(Deploy.Local));
        Context.WatchWith(actor, new SessionEnded(client, number));
        _sessions[client] = (number, actor);
        return actor;
    }

    private sealed record IsReady;

    private sealed record HasStopped;

    private sealed record Served(IActorRef Client, ClientMessage.ClientResults Results);

    private sealed record ServeFailed(IActorRef Client, Exception Error);

    private sealed record SessionEnded(IActorRef Client, ulong Number);
}
