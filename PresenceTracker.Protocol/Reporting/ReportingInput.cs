namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// An input of the <see cref="ReportingCore"/>, the state machine with which a node (a reporter) sends its share of the joins and leaves to
/// a webhook or handler. <see cref="Started"/> comes first, then changes, ticks and the answers to the core's effects, in any order.
/// </summary>
internal closed record ReportingInput
{
    private ReportingInput() { }

    /// <summary>The node has loaded the cluster's presences, and has given older nodes time to start reporting.</summary>
    /// <param name="Topics">The application's topics.</param>
    /// <param name="Registry">The topic in which each reporter registers, with a presence that carries its status.</param>
    public sealed record Started(IReadOnlyList<TopicView> Topics, TopicView Registry) : ReportingInput;

    /// <summary>One of the application's topics has changed.</summary>
    public sealed record TopicChanged(TopicDiff Diff) : ReportingInput;

    /// <summary>The topic in which the reporters register has changed.</summary>
    public sealed record RegistryChanged(TopicDiff Diff) : ReportingInput;

    /// <summary>Another <see cref="ReportingOptions.TickInterval"/> has passed.</summary>
    public sealed record Tick : ReportingInput;

    /// <summary>The answer to <see cref="ReportingEffect.Probe"/> if nothing listens at a suspected reporter's address.</summary>
    public sealed record PortClosed(string Address) : ReportingInput;

    /// <summary>The answer to <see cref="ReportingEffect.Send"/>, which delivers a batch of events.</summary>
    /// <param name="IsDelivered">False if the retries ran out.</param>
    public sealed record BatchCompleted(int Shard, bool IsDelivered) : ReportingInput
    {
        /// <summary>The events that a handler will retry, and the later ones of their keys.</summary>
        internal IReadOnlyList<KeyEvent> Postponed { get; init; } = [];

        /// <summary>The events whose retries ran out, unless <c>IsDelivered</c>; null for the whole batch.</summary>
        internal IReadOnlyList<KeyEvent>? Dropped { get; init; }
    }

    /// <summary>The answer to <see cref="ReportingEffect.SendReset"/>, which makes the webhook or handler rebuild its state.</summary>
    /// <param name="IsDelivered">False if the retries ran out.</param>
    public sealed record ResetCompleted(bool IsDelivered) : ReportingInput;

    /// <summary>The node is about to leave its cluster, so the other reporters must learn of its undelivered events now.</summary>
    public sealed record Stopping : ReportingInput;

    /// <summary>No more changes or ticks will come. The core's view is out of date from now on, so it only delivers its backlog.</summary>
    public sealed record ReadingEnded : ReportingInput;

    /// <summary>Follows <see cref="ReadingEnded"/> in a graceful shutdown. If no other node remains, every presence leaves.</summary>
    /// <param name="StoppingFor">The time since the shutdown began.</param>
    public sealed record NodeLeft(TimeSpan StoppingFor) : ReportingInput;
}
