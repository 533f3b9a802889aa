using PresenceTracker.Messages;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>Enforces the limit on a user's concurrent sessions (logins) by ending this node's logins that newer ones replace.</summary>
/// <remarks><see cref="LoginsPart"/> decides, after asking the newer logins' nodes. This actor passes it input and does its I/O.</remarks>
internal sealed class LoginsActor(NodeRuntime runtime) : PartActor(runtime, Part.Logins)
{
    private readonly LoginsPart _part = new(runtime.StartedAs.Incarnation.ProcessId, runtime.Settings.ShardCount, runtime.Logins);

    // Carries those queries and their answers between nodes. Opened at the first login that has a limit.
    private NodeChannel? _channel;

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case LoginEffect.SendMessage(var to, var message):
                Runtime.Background.Observe(nameof(LoginsActor), _channel!.SendAsync(LoginCodec.Encode(message), to));
                break;
            case LoginEffect.NotifyOwner(var replaced):
                // The part has seen the presences leave the lists. The owner must not find them with TopicsOf or IsOnline either.
                foreach (var views in Runtime.ViewPairs)
                    views.WaitForPublish();
                Runtime.Logins.Find(replaced.Key).FirstOrDefault(login => login.State == replaced)?.NotifyReplaced();
                break;
            // Not over the limit: the same client has reconnected, so its previous connection is closed.
            case LoginEffect.CloseSuperseded(var superseded):
                Runtime.Logins.CloseSuperseded(superseded);
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void OnReceive(object message)
    {
        if (message is Terminated stopped)
        {
            Runtime.Logins.RemoveAllOf(new Owner.ActorOwner(stopped.ActorRef));
        }
        else if (ValidateMessageType(message))
        {
            if (message is LoginInput.KeyChanged(var key))
            {
                _channel ??= OpenChannel();
                foreach (var actor in Runtime.Logins.Find(key).Select(login => login.Actor).OfType<IActorRef>())
                    Watch(actor);
            }

            _part.Receive(message, this);
        }
    }

    private NodeChannel OpenChannel()
    {
        var (channel, self) = (new NodeChannel("presence:logins", Runtime, Runtime.Messages), Self);
        Runtime.Background.StartLoop(nameof(LoginsActor), () => ForwardAsync(channel, self));
        return channel;
    }

    private async Task ForwardAsync(NodeChannel channel, IActorRef self)
    {
        await foreach (var (from, kind, content) in channel.Messages().ConfigureAwait(false))
        {
            if (kind != NodeMessageKind.Content)
                continue;

            if (LoginCodec.Decode(content.Span) is { } message)
                self.Tell(new LoginInput.MessageReceived(from, message), ActorRefs.NoSender);
            else
                Runtime.Metrics.Violated("MalformedLogin", from);
        }
    }
}
