using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions.Core;

namespace PresenceTracker.Tests.SignalR.Sessions.Model;

/// <summary>What is true outside the session: the application's database, the bans, and the presences in the tracker.</summary>
internal sealed class SessionWorld : ISessionRules
{
    private static readonly Refusal Denied = new(PresenceErrorCode.Forbidden, "Forbidden.");

    public PresenceHubOptions Options { get; } = new();

    public Shedding Shedding { get; set; }

    public TimeSpan Now { get; set; }

    /// <summary>Counts the changes of access that the session was notified of.</summary>
    public int Version { get; set; }

    public int Token { get; set; }

    public bool IsInvisible { get; set; }

    public int RejectedMeta { get; set; } = -1;

    /// <summary>The topics that the client may neither join nor read, and since when. The server may still track it there.</summary>
    public Dictionary<string, TimeSpan> Forbidden { get; } = [];

    public HashSet<string> Banned { get; } = [];

    public HashSet<string> Blocked { get; } = [];

    /// <summary>The keys that the client may not watch.</summary>
    public HashSet<string> Strangers { get; } = ["k0", "k1", "k2", "k3"];

    public Dictionary<(string Topic, string Key), ModelPresence> Presences { get; } = [];

    public static Meta MetaOf(int number) => Metas.Parse($$"""{"n":{{number}}}""");

    public Meta Stamp(Meta meta) => Metas.Parse($$"""{"client":{{meta}},"token":{{Token}}}""");

    public bool Rejects(Meta meta) => meta.StructurallyEquals(MetaOf(RejectedMeta));

    public void CountUpdate() { }

    public Refusal? BanOf(string[] userIds, string? topic, string? key) =>
        Banned.Contains(topic ?? "") ? new(PresenceErrorCode.Banned, "Banned.") { IsTrackerBan = true } : null;

    public bool IsListed(SubscriptionSpec spec) => spec.Owner is not null && Presences.ContainsKey((spec.Topic!, spec.Key!));

    public Refusal? RefusalOf(string topic) => BanOf([], topic, key: null) ?? (Forbidden.ContainsKey(topic) ? Denied : null);

    /// <summary>Answers only the questions that the attempt asks, from the present state.</summary>
    /// <param name="tryTake">The budgets for the checks of keys.</param>
    /// <returns>The answer, or the exception that rejects the attempt.</returns>
    public object Authorize(Attempt attempt, Func<KeyBudget, bool> tryTake)
    {
        var (spec, checks, _) = attempt.Change;
        var (answer, topic) = (attempt.Answer, (attempt.Call as RequestCall)?.Topic ?? spec!.Topic);
        if (spec?.List?.Query is { Kind: ViewKind.Keys } query && (topic is null || RefusalOf(topic) is null))
        {
            // Every check completes at once, and so does the search.
            var search = new KeySearch(keys => Task.FromResult(Strangers.Overlaps(keys) ? Denied : null), tryTake);
            return search.RunAsync(query.Keys, attempt).Result;
        }

        if (topic is null)
        {
            var omitted = spec!.List!.Topics.Where(name => RefusalOf(name) is not null);
            return new AuthorizerAnswer { Omitted = omitted.ToImmutableDictionary(name => name, name => RefusalOf(name)!) };
        }

        // As in production, the answer for a view keeps nothing from its previous query.
        if (attempt.Slot.Id.Kind == SlotKind.View)
            answer = AuthorizerAnswer.Empty;
        var refusal = (checks & (Checks.Join | Checks.List | Checks.Request)) != 0 ? RefusalOf(topic) : null;
        if (checks.HasFlag(Checks.ServerJoin))
            (answer, refusal) = (answer with { ReadRefusal = refusal }, BanOf([], topic, key: null));
        if ((checks & (Checks.Join | Checks.ServerJoin)) != 0)
            answer = answer with { JoinGrantsRead = true };
        if (checks.HasFlag(Checks.Meta))
            (answer, refusal) = (answer with { Meta = Stamp(spec!.Meta) }, refusal ?? (Rejects(spec.Meta) ? Denied : null));
        if (checks.HasFlag(Checks.Visibility))
            answer = answer with { IsInvisible = IsInvisible };
        return refusal is null ? answer : refusal.ToException();
    }
}

internal sealed record ModelPresence(Meta Meta, bool IsInvisible, bool IsServerTracked, bool IsInGrace);

/// <summary>A feed or an admission. The core must only pass it back, and never call it.</summary>
internal sealed class ModelHandle(SlotId slot, string[] topics) : ITopicFollower, IDisposable
{
    public SlotId Slot => slot;

    /// <summary>The topics whose data the feed sends.</summary>
    public string[] Topics => topics;

    /// <summary>The keys that a friends list or a keys view shows.</summary>
    public string[] Keys { get; init; } = [];

    public void Start() => throw new NotSupportedException();

    public Task EndAsync() => throw new NotSupportedException();

    public void Dispose() => throw new NotSupportedException();
}

internal sealed class ModelCall(SlotId slot, SessionCall call)
{
    public SlotId Slot => slot;

    public SessionCall Call => call;
}
