using PresenceTracker.Protocol.Node;

namespace PresenceTracker;

/// <summary>What the layers below the actors need from a running node: its clock, its actors and its lifetime. Thread-safe.</summary>
internal interface INodeContext
{
    /// <summary>The node's id at startup. The node takes a new id later if its peers know a newer one for its address.</summary>
    NodeId StartedAs { get; }

    /// <summary>The time of the actors' scheduler, which an application's tests may stop or skew. Only for reading the time.</summary>
    TimeProvider Clock { get; }

    /// <summary>
    /// The clock for everything that must continue while an application fakes time, such as batching, retries and shutdown. The other
    /// clocks default to it. Only our own tests replace it.
    /// </summary>
    TimeProvider SystemClock { get; }

    /// <summary>The application's JSON options; null for the defaults.</summary>
    PresenceJsonSetup? Json { get; }

    /// <summary>Completes with the reason when the node's actors have ended.</summary>
    Task<string> Terminated { get; }

    /// <summary>Sends the message to a component's actor. After the node has terminated, drops it to avoid a dead letter.</summary>
    void TellUnlessTerminated(Part part, object message);

    /// <summary>
    /// Calls back when the node terminates, or at once if it has, so that no caller waits for a dead actor. Dispose the result to
    /// unregister.
    /// </summary>
    CancellationTokenRegistration WhenTerminated(Action<Exception> callback);
}
