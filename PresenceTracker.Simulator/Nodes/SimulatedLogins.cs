namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the part that ends replaced sessions, and holds the node's logins as <c>LoginRegistry</c> does.</summary>
internal sealed class SimulatedLogins : SimulatedPart, ILoginSource
{
    private readonly LoginIssuer _issuer;
    private readonly List<Client> _clients = [];
    private readonly LoginsPart _part;

    public SimulatedLogins(SimulatedNode node)
        : base(node, Part.Logins)
    {
        _part = new LoginsPart(node.ProcessId, node.Options.Shards, this);
        _issuer = new LoginIssuer(node.ProcessId, login => Tell(Name, new LoginInput.Superseded(login)));
    }

    /// <summary>All clients that have logged in on this node, including those that have ended.</summary>
    public IReadOnlyList<Client> Clients => _clients;

    /// <summary>Starts a connection that logs in and joins the topic.</summary>
    public Client LogIn(string topic, string key, int sessionsMax, TimeSpan leaveGrace, LoginClaim claim = default)
    {
        foreach (var ended in _clients.Where(other => other.IsEnded))
            _issuer.End(ended.Login!);

        var owner = new SimulatedOwner(OwnerKind.Connection, $"Login:{Node}-{_clients.Count}", Lease: TimeSpan.Zero);
        var client = new Client(Node, owner, [new PresenceId(topic, key, owner.Id)], leaveGrace)
        {
            Login = _issuer.Begin(
                key,
                sessionsMax,
                claim,
                [.. PresencesOf(key)],
                UtcTicks.UnixEpoch + Node.Cluster.WallClockOf(Node.Slot).Ticks,
                Now
            ),
        };
        _clients.Add(client);
        client.HasListedSuccessor = PresencesOf(key).Any(listed => AttemptChecker.IsLater(listed.Attempt, claim.Attempt));
        Node.Cluster.Check(checker => checker.LoggedIn(client, claim));
        Node.Cluster.Workload.Add(client);
        return client;
    }

    public void OnPublished(ChangeBatch batch)
    {
        foreach (var change in batch.AllDiffs.SelectMany(diff => diff.Events).Where(LoginIssuer.IsRelevant))
        {
            _issuer.Observe(change, Now);
            foreach (var client in _clients)
                client.HasListedSuccessor |= AttemptChecker.IsLater(change.Presence.Attempt, client.Login!.Id.Attempt);
            Tell(Name, new LoginInput.KeyChanged(change.Presence.Key));
        }
    }

    public IReadOnlyList<Login> LoginsOf(string key) => [.. _clients.Select(client => client.Login!).Where(login => login.Key == key)];

    public IEnumerable<Presence> PresencesOf(string key) =>
        Node.Shards.SelectMany(shard => shard.View.AllTopics).SelectMany(topic => topic.GetByKey(key));

    public bool IsConnected(string owner) => _clients.Exists(client => client.Owner.Id == owner && !client.IsEnded);

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case LoginEffect.SendMessage(var to, var message):
                Node.Cluster.Network.Send(Node, to.Address, new LoginEnvelope(Node, Node.Directory.Self, message));
                break;
            case LoginEffect.NotifyOwner(var login):
                var replaced = _clients.Single(client => client.Login == login);
                Node.Cluster.Coverage.Add($"login replaced at a limit of {login.SessionsMax}");
                Node.Cluster.Check(checker => checker.LoginReplaced(replaced));
                replaced.MarkRemoved();
                break;
            case LoginEffect.CloseSuperseded(var login):
                var superseded = _clients.Single(client => client.Login == login);
                Node.Cluster.Coverage.Add("superseded connection closed");
                Node.Cluster.Check(checker => checker.LoginSuperseded(superseded));
                if (!superseded.IsEnded)
                    superseded.End();
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Receive(object message) =>
        _part.Receive(
            message is LoginEnvelope envelope ? new LoginInput.MessageReceived(envelope.Sender, envelope.Message) : message,
            this
        );

    private sealed record LoginEnvelope(SimulatedNode From, NodeId Sender, LoginMessage Message) : Envelope(From, Part.Logins);
}
