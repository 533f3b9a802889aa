namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>Identifies one subscription (a <see cref="Slot"/>) of a client. The name is the topic or the view's ID, or empty.</summary>
internal readonly record struct SlotId(SlotKind Kind, string Name = "")
{
    public static SlotId OfTopic(string topic) => new(SlotKind.Topic, topic ?? throw new ArgumentNullException(nameof(topic)));
}

internal enum SlotKind
{
    /// <summary>The client's presence in a topic, and the list and messages that it receives from there.</summary>
    Topic,
    View,
    Friends,

    /// <summary>An event stream, a Blazor list, or the callbacks of an application's hub.</summary>
    Reader,

    /// <summary>Holds no subscription. It orders the requests that do not depend on one.</summary>
    Requests,
}
