namespace PresenceTracker.Simulator.Measurements;

/// <summary>One incarnation of a node in an <see cref="OverlayMesh"/>.</summary>
internal sealed class OverlayMeshNode(OverlayMesh mesh, int slot, NodeId id, OverlayCore overlay, BroadcastCore? broadcast)
{
    private readonly List<OverlayTimer> _held = [];
    private ulong _published;

    public NodeId Id { get; } = id;

    public int Slot { get; } = slot;

    public bool IsAlive { get; set; } = true;

    public OverlayCore Overlay { get; } = overlay;

    public BroadcastCore? Broadcast { get; } = broadcast;

    public List<NodeId> DeadNeighbors => [.. Overlay.ActiveView.Where(peer => mesh.Find(peer) is not { IsAlive: true })];

    public void Handle(OverlayInput input)
    {
        if (!IsAlive)
            return;

        var effects = new List<OverlayEffect>();
        Overlay.Handle(input, mesh.Events.Now, effects);
        effects.ForEach(Execute);
    }

    public void Handle(BroadcastInput input)
    {
        if (!IsAlive || Broadcast is null)
            return;

        var effects = new List<BroadcastEffect>();
        Broadcast.Handle(input, mesh.Events.Now, effects);
        effects.ForEach(Execute);
    }

    public BroadcastId Publish(ImmutableArray<byte> payload)
    {
        Handle(new BroadcastInput.Publish(payload));
        return new BroadcastId(Id, ++_published);
    }

    /// <summary>
    /// Fires the cycle timers that <see cref="OverlayMesh.HoldsCycles"/> held back, each at a random moment within that time.
    /// </summary>
    public void Release(TimeSpan within)
    {
        foreach (var timer in _held)
        {
            mesh.After(within * mesh.Prng.NextDouble(), () => Fire(timer));
        }

        _held.Clear();
    }

    private void Execute(OverlayEffect effect)
    {
        mesh.EffectProduced(this, effect);
        switch (effect)
        {
            case OverlayEffect.SendMessage send:
                mesh.Send(this, send.To, send.Message);
                break;
            case OverlayEffect.ScheduleTimer schedule:
                mesh.After(schedule.After, () => Fire(schedule.Timer));
                break;
            case OverlayEffect.NeighborUp up:
                Handle(new BroadcastInput.NeighborUp(up.Peer));
                break;
            case OverlayEffect.NeighborDown down:
                Handle(new BroadcastInput.NeighborDown(down.Peer));
                break;
            case OverlayEffect.ContactWanted:
                mesh.GiveContact(this);
                break;
        }
    }

    private void Execute(BroadcastEffect effect)
    {
        switch (effect)
        {
            case BroadcastEffect.SendMessage send:
                mesh.Send(this, send.To, send.Message);
                break;
            case BroadcastEffect.ScheduleTimer schedule:
                mesh.After(schedule.After, () => Handle(new BroadcastInput.TimerFired(schedule.Timer)));
                break;
            case BroadcastEffect.Deliver deliver:
                mesh.Delivered(this, deliver);
                break;
        }
    }

    private void Fire(OverlayTimer timer)
    {
        if (mesh.HoldsCycles && timer is OverlayTimer.ShuffleDue)
        {
            _held.Add(timer);
        }
        else
        {
            Handle(new OverlayInput.TimerFired(timer));
        }
    }
}
