namespace PresenceTracker.Tests.Contract;

/// <param name="Owner">The kind of owner that tracks the call's key before the shutdown.</param>
internal sealed record ShutdownCall(string Name, string Owner, Func<string, Owner, CancellationToken, Task<object>> RunAsync);

/// <summary>The rows of the table of <see cref="ShutdownContractTests"/>.</summary>
internal static class ShutdownCalls
{
    public const string Topic = "lobby";
    public const string Connection = "connection";
    public const string Actor = "actor";
    public const string Lease = "lease";
    public const string PeersLease = "peer's lease";
    public const string NoOwner = "-";

    private static readonly Meta Away = Metas.From(new { status = "away" });

    public static IEnumerable<ShutdownCall> Of(HubApp app) =>
        [
            .. StatesOf(app.Tracker),
            .. new[] { Connection, Actor, Lease, PeersLease }.SelectMany(kind => WritesOf(app.Tracker, kind)),
            .. OtherCallsOf(app.Tracker),
            .. LoopsOf(app.Tracker),
            .. RequestsOf(app.Http),
        ];

    private static IEnumerable<ShutdownCall> StatesOf(Tracker tracker) =>
        [
            new("IsReady", NoOwner, async (_, _, _) => tracker.IsReady),
            new("Stopping is canceled", NoOwner, async (_, _, _) => tracker.Stopping.IsCancellationRequested),
            new("Stopped is complete", NoOwner, async (_, _, _) => tracker.Stopped.IsCompleted),
            new("IsOnline", Connection, async (key, _, _) => tracker.IsOnline(key)),
        ];

    private static IEnumerable<ShutdownCall> WritesOf(Tracker tracker, string kind)
    {
        if (kind != PeersLease)
        {
            yield return Write("Track a new key", (key, owner, token) => tracker.TrackAsync("new", key, owner, Away, null, token));
            yield return Write("TrackInvisible", (key, owner, token) => tracker.TrackInvisibleAsync("new", key, owner, Away, null, token));
        }

        yield return Write("Track again", (key, owner, token) => tracker.TrackAsync(Topic, key, owner, Away, null, token));
        yield return Write("TrackOrUpdate", (key, owner, token) => tracker.TrackOrUpdateAsync(Topic, key, owner, Away, null, token));
        yield return Write("TrackMany", (key, owner, token) => TrackManyAsync(key, owner, owner, token));
        yield return Write("TrackMany with a connection", (key, owner, token) => TrackManyAsync(key, owner, Owner.Connection(key), token));
        yield return Write("Update", (key, owner, token) => tracker.UpdateAsync(Topic, key, owner, Away, token));
        yield return Write("Update with a function", (key, owner, token) => tracker.UpdateAsync(Topic, key, owner, _ => Away, token));
        yield return Write("Update an unknown key", (key, owner, token) => tracker.UpdateAsync("new", key, owner, Away, token));
        yield return Write("SetInvisible", (key, owner, token) => tracker.SetInvisibleAsync(Topic, key, owner, isInvisible: true, token));
        yield return Write("Untrack", (key, owner, token) => tracker.UntrackAsync(Topic, key, owner, token));

        ShutdownCall Write(string name, Func<string, Owner, CancellationToken, Task<TrackResult>> write) =>
            new(name, kind, async (key, owner, token) => (await write(key, owner, token)).Status);

        async Task<TrackResult> TrackManyAsync(string key, Owner first, Owner second, CancellationToken token) =>
            (await tracker.TrackManyAsync([new(Topic, key, first, Away), new("new", key, second, Away)], token))[0];
    }

    private static IEnumerable<ShutdownCall> OtherCallsOf(Tracker tracker) =>
        [
            Call("LogIn", Connection, async (key, _) => tracker.LogIn($"new {key}", Owner.Connection(key))),
            Call("ConnectionLost", Connection, tracker.ConnectionLostAsync),
            Call("Untrack an owner", Connection, (key, token) => tracker.UntrackAsync(Owner.Connection(key), token)),
            Call("UntrackKey", Connection, (key, token) => tracker.UntrackKeyAsync(Topic, key, "", token)),
            Call("Ban", NoOwner, (key, token) => tracker.BanAsync(key, TimeSpan.FromHours(1), cancellationToken: token)),
            Call("Unban", NoOwner, (key, token) => tracker.UnbanAsync(key, cancellationToken: token)),
            Call("LastSeen", NoOwner, (key, token) => tracker.LastSeenAsync(key, token)),
            Call("Publish", NoOwner, (key, token) => tracker.PublishAsync(key, "saved", 1, cancellationToken: token)),
            Call("HandleMessages", NoOwner, (key, token) => tracker.HandleMessagesAsync(key, _ => { }, token)),
        ];

    private static IEnumerable<ShutdownCall> LoopsOf(Tracker tracker)
    {
        return
        [
            Loop("diffs", async (key, token) => (await tracker.SubscribeAsync(key, token)).Diffs(token)),
            Loop("keys", async (key, token) => (await tracker.SubscribeKeysAsync([key], token)).Diffs(token)),
            Loop("events", async (key, token) => (await tracker.SubscribeEventsAsync(key, token)).Events(token)),
            Loop("a view", async (key, token) => (await tracker.SubscribeViewAsync(ViewQuery.ForKeys(key, [key]), token)).Diffs(token)),
            Loop("messages", async (key, token) => (await tracker.SubscribeMessagesAsync(key, token)).Messages(token)),
            Loop("a channel", async (key, token) => (await tracker.OpenChannelAsync(key, token)).Messages(token)),
        ];

        static ShutdownCall Loop<T>(string name, Func<string, CancellationToken, Task<IAsyncEnumerable<T>>> subscribe) =>
            Call($"Loop over {name}", NoOwner, async (key, token) =>
                await (await subscribe(key, token)).CountAsync(CancellationToken.None)
            );
    }

    private static IEnumerable<ShutdownCall> RequestsOf(HttpClient http)
    {
        foreach (var kind in new[] { NoOwner, Lease, PeersLease })
        {
            yield return Request("PUT a lease", kind, key => http.PutAsync(WebServer.PathOf(Topic, key, ""), content: null));
            yield return Request("POST leases", kind, key => PostAsync("/api/presences", new { topic = Topic, key }));
            yield return Request("DELETE a lease", kind, key => http.DeleteAsync(WebServer.PathOf(Topic, key, "")));
        }

        yield return Request("GET a list", NoOwner, key => http.GetAsync(WebServer.PathOf(key, "presences")));
        yield return Request("POST a message", NoOwner, key => PostAsync(WebServer.PathOf(key, "messages?name=saved"), 1));

        Task<HttpResponseMessage> PostAsync(string path, object body) =>
            http.PostAsync(path, new StringContent(JsonSerializer.Serialize(body)));

        static ShutdownCall Request(string name, string kind, Func<string, Task<HttpResponseMessage>> send) =>
            new($"HTTP {name}", kind, async (key, _, _) => (int)(await send(key)).StatusCode);
    }

    private static ShutdownCall Call(string name, string kind, Func<string, CancellationToken, Task> call) =>
        new(name, kind, async (key, _, token) =>
        {
            await call(key, token);
            return "ok";
        });
}
