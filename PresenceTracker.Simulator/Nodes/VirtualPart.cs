namespace PresenceTracker.Simulator.Nodes;

/// <summary>The mailbox of a part on virtual time. The part handles one message at a time, as an actor does.</summary>
internal abstract class VirtualPart(EventQueue events) : IPartContext
{
    private readonly Queue<object> _mailbox = [];
    private bool _isHandling;

    public bool IsSuspended { get; private set; }

    public virtual MonotonicTime Now => events.Now;

    /// <summary>Whether the part's process is alive. Messages to a dead process are lost.</summary>
    protected virtual bool IsAlive => true;

    /// <summary>Handles the message at once, unless the part is handling another one or is suspended.</summary>
    public void Deliver(object message)
    {
        _mailbox.Enqueue(message);
        HandleAll();
    }

    public abstract void Tell(Part part, object message);

    public virtual void Schedule(object message, TimeSpan after) => events.After(after, () => Deliver(message));

    public virtual void Watch(object actor) => throw new NotSupportedException($"{GetType().Name} does not support watching.");

    public virtual void Unwatch(object actor) => throw new NotSupportedException($"{GetType().Name} does not support watching.");

    public virtual void Execute(object effect) =>
        throw new NotSupportedException($"{GetType().Name} cannot run the effect {effect.GetType().Name}.");

    /// <summary>Queues messages from now on, as a mailbox does between the crash of an actor and its restart.</summary>
    public void Suspend() => IsSuspended = true;

    public void Resume()
    {
        IsSuspended = false;
        HandleAll();
    }

    protected abstract void Receive(object message);

    private void HandleAll()
    {
        if (_isHandling)
            return;

        _isHandling = true;
        while (!IsSuspended && _mailbox.TryDequeue(out var next))
        {
            if (IsAlive)
                Receive(next);
        }

        _isHandling = false;
    }
}
