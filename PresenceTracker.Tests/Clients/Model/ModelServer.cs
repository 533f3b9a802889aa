using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Model;

/// <summary>What a connection has in a topic.</summary>
/// <param name="Feed">"list", "count" or "none"; null if the connection is not in the topic.</param>
/// <param name="Presence">The key and the meta, separated by a space; null if the connection is not present.</param>
internal sealed record TopicUse(string? Feed = null, string? Presence = null, bool IsListening = false);

/// <summary>The simulated or real server of a model test, and the faults that can be injected into it.</summary>
internal abstract class ModelServer
{
    /// <summary>The topics and watched keys that the authorizer rejects.</summary>
    public ImmutableHashSet<string> Denied { get; set; } = [];

    /// <summary>The error codes with which the next calls fail.</summary>
    public ConcurrentQueue<string> Errors { get; } = [];

    /// <summary>The results of the next calls of the token provider.</summary>
    public ConcurrentQueue<Task<string?>> TokenFaults { get; } = [];

    public abstract PresenceHubClient CreateClient();

    public abstract void DropConnection();

    /// <summary>Asks the client to move, as a draining node does.</summary>
    public abstract Task AskToMoveAsync(int rejectedAttempts);

    public abstract void DelayNextReply(TimeSpan delay);

    public abstract Task ReauthorizeAsync();

    /// <summary>Adds, updates or, with a null meta, removes the presence of another user's device.</summary>
    public abstract Task SetOtherUserAsync(string topic, string key, int device, int? meta);

    public abstract Task PassTimeAsync(TimeSpan duration);

    /// <summary>Gives the clients time to recover, after which the assertions must hold.</summary>
    public abstract Task ConvergeAsync(Action assert);

    public abstract void AssertTopic(string topic, TopicUse expected);

    public abstract bool IsOnline(string key);

    public virtual void StopFaults()
    {
        Errors.Clear();
        TokenFaults.Clear();
    }

    /// <returns>The injected error code for this call, if there is one. A removal can only fail temporarily.</returns>
    public string? TakeError(string method) =>
        !Errors.TryDequeue(out var code) ? null
        : method is "Leave" or "UnlistenToTopic" or "UnwatchPresenceView" ? PresenceErrorCodes.Unavailable
        : code;
}
