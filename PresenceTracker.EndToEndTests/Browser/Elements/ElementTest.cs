using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

/// <summary>
/// Serves pages with the elements, without a leave by timeout. The user "ghost" is invisible, and the topic and key "secret" are forbidden.
/// A hub filter keeps the user "filtered" from looking up their own ID.
/// </summary>
/// <param name="hasFilter">Whether the hub has that filter, which also makes a client's calls run one at a time.</param>
public abstract class ElementTest(Chromium chromium, bool hasFilter = true) : IClassFixture<Chromium>, IAsyncLifetime
{
    private protected const string Script = "/_content/PresenceTracker.SignalR/presence-tracker-client/elements.js";
    private protected const string Avatars = "presence-avatars";
    private protected const string Room = "room";

    private readonly ConcurrentDictionary<string, string> _pages = new();
    private HubApp _server = null!;

    private protected Tracker Tracker => _server.Tracker;

    private protected RemoteBrowser Browser { get; } = new(chromium);

    /// <summary>The traffic of the first page.</summary>
    private protected SocketTraffic Traffic { get; } = new();

    /// <summary>The errors and warnings in the consoles of all pages.</summary>
    private protected ConcurrentQueue<string> Logged { get; } = new();

    /// <summary>The server answers a client's message when this has completed.</summary>
    private protected Task MessagesReleased { get; set; } = Task.CompletedTask;

    /// <summary>The authorizer allows a topic when the returned task has completed.</summary>
    private protected Func<string, Task> TopicReleased { get; set; } = _ => Task.CompletedTask;

    /// <summary>A hub filter rejects the other views.</summary>
    private protected Func<JsonElement, bool> AllowsView { get; set; } = _ => true;

    /// <summary>The requests that a proxy would block.</summary>
    private protected Func<HttpRequest, bool> IsBlocked { get; set; } = _ => false;

    public async Task InitializeAsync() =>
        _server = await HubApp.StartAsync(
            "presence.leave-grace = 1 h",
            authorizer: new Rules(this),
            add: hasFilter ? services => services.Configure<HubOptions>(hub => hub.AddFilter(new Filter(this))) : null,
            map: app =>
            {
                ElementPages.ServeScripts(app);
                ElementPages.AuthenticateByCookie(app);
                app.Use((context, next) => IsBlocked(context.Request) ? Results.BadRequest().ExecuteAsync(context) : next(context));
                app.MapPost("/sign-out", context => context.SignOutOfPresenceAsync());
                app.MapGet("/pages/{id}", (string id) => Results.Content(_pages[id], "text/html; charset=utf-8"));
                app.MapGet("/picture.svg", () =>
                    Results.Content(Repository.Read("PresenceTracker.Host", "wwwroot", "favicon.svg"), "image/svg+xml")
                );
            }
        );

    public async Task DisposeAsync()
    {
        await using var server = _server;
        await Browser.DisposeAsync();
    }

    private protected Task<IPage> OpenAsync(string user, string body, string head = "")
    {
        var id = _pages.Count;
        _pages[$"{id}"] = $"""
            <!DOCTYPE html>
            <html lang="en">
            <title>Elements</title>
            <meta name="color-scheme" content="light dark">
            <link rel="icon" href="/picture.svg">
            {head}
            <script type="module" src="{Script}"></script>
            <body><main>{body}</main>
            """;
        return Browser.OpenAsync($"{_server.Url}pages/{id}", user, page =>
        {
            page.Console += (_, message) => Logged.Enqueue(message.Text);
            return id == 0 ? Traffic.RecordAsync(page) : Task.CompletedTask;
        });
    }

    private protected async Task TrackAsync(string key, object? meta = null, string topic = Room) =>
        await Tracker.TrackAsync(topic, key, Owner.Connection($"{Guid.NewGuid()}"), meta ?? new { });

    /// <summary>Tracks the keys u000000, u000001 and so on, named "User 0", "User 1" and so on.</summary>
    private protected async Task TrackUsersAsync(int count, string topic = Room)
    {
        foreach (var indexes in Enumerable.Range(0, count).Chunk(1000))
            await Task.WhenAll(indexes.Select(index => TrackAsync($"u{index:D6}", new { name = $"User {index}" }, topic)));
    }

    /// <returns>The elements of topics in which the one user without an avatar is editing.</returns>
    private protected async Task<string> FillRowsAsync(int count, int max)
    {
        string[] topics = [.. Enumerable.Range(0, count).Select(row => $"row:{row}")];
        await Task.WhenAll(topics.Select(topic => TrackUsersAsync(max, topic)));
        await Task.WhenAll(topics.Select(topic => TrackAsync("zoe", new { activity = "editing" }, topic)));
        return string.Concat(topics.Select(topic => $"<p><presence-avatars topic={topic} max={max}></presence-avatars>"));
    }

    private protected Task LogsAsync(string text) =>
        Expect.UntilAsync(() => Logged.Any(line => line.Contains(text, StringComparison.Ordinal)), $"the console to show '{text}'");

    private sealed class Filter(ElementTest test) : IHubFilter
    {
        public ValueTask<object?> InvokeMethodAsync(HubInvocationContext call, Func<HubInvocationContext, ValueTask<object?>> next) =>
            call switch
            {
                { HubMethodName: "GetPresenceUserId", Context.UserIdentifier: "filtered" } => throw new HubException("Unknown method."),
                { HubMethodName: "WatchPresenceView", HubMethodArguments: [_, JsonElement query] } when !test.AllowsView(query) =>
                    throw new HubException("Only the first users."),
                _ => next(call),
            };
    }

    private sealed class Rules(ElementTest test) : StandardPresenceAuthorizer
    {
        public override async ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token)
        {
            await test.TopicReleased(topic);
            return topic == "secret" ? PresenceAccess.Refused("Members only.") : PresenceAccess.Allowed;
        }

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken token
        ) => new(keys.Contains("secret") ? PresenceAccess.Refused("Friends only.") : PresenceAccess.Allowed);

        public override ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            new(key == "ghost");

        public override async ValueTask<TopicMessage> StampMessageAsync(
            PresenceCaller caller,
            TopicMessage message,
            CancellationToken token
        )
        {
            await test.MessagesReleased;
            return message;
        }
    }
}
