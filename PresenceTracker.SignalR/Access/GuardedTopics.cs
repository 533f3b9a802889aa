namespace PresenceTracker.SignalR.Access;

/// <summary>Topics to which the application's own code admits clients, such as the rooms of a hub. Registered as a service.</summary>
/// <param name="Name">Null if the application chooses them at run time, so that any topic can be one of them.</param>
internal sealed record GuardedTopics(string? Name, bool IsPrefix)
{
    /// <summary>The start of the topics of Supabase's private channels.</summary>
    public const string PrivateChannelPrefix = "realtime-private:";

    public bool Contains(string topic) => Name is null || (IsPrefix ? topic.StartsWith(Name, StringComparison.Ordinal) : topic == Name);
}
