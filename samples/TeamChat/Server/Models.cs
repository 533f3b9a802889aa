namespace TeamChat;

/// <param name="Status">The status that the user chose: online, doNotDisturb or invisible.</param>
internal sealed record User(string Id, string Name, string Status);

/// <summary>Another user, on this user's friends list or block list.</summary>
/// <param name="Relation">Either friend or blocked.</param>
internal sealed record Contact(string Id, string Name, string Relation);

/// <summary>A user who has opened a channel at least once.</summary>
internal sealed record Member(string Id, string Name);

/// <param name="ClientId">The random ID that the author's page has given the message.</param>
/// <param name="SentAt">Unix time in milliseconds.</param>
internal sealed record Message(long Id, string ClientId, string AuthorId, string AuthorName, string Text, long SentAt);

/// <summary>What other users see of one browser tab.</summary>
internal sealed record MemberMeta(string Name, bool Idle, bool DoNotDisturb, bool Simulated)
{
    /// <summary>A user with several tabs belongs to the group that sorts first, so they are idle only if all of their tabs are.</summary>
    public string Group =>
        DoNotDisturb ? "busy"
        : Idle ? "idle"
        : "here";
}

internal sealed record Channel(string Name, string Description)
{
    public static readonly Channel Community = new("community", "An open channel with 100,000 simulated members");

    public static readonly Channel[] All =
    [
        new("general", "News and questions for the whole team"),
        Community,
        new("engineering", "Builds, bugs and code reviews"),
        new("random", "Everything else"),
    ];

    /// <summary>The topic of the users who have this channel open.</summary>
    public string Topic => $"channel:{Name}";

    public static Channel? Find(string name) => Array.Find(All, channel => channel.Name == name);
}

internal static class Topics
{
    /// <summary>Every open tab joins this topic, so friends see its status whichever channel it shows.</summary>
    public const string Team = "team";

    /// <summary>A private topic that notifies a user's tabs when their settings change.</summary>
    public static string OfUser(string userId) => $"user:{userId}";

    public static bool IsChannel(string topic) => Channel.All.Any(channel => channel.Topic == topic);
}
