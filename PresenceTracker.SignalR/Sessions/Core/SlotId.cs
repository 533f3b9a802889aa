namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>Identifies a <see cref="Slot"/> within its session.</summary>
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
